#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/admin/catalog.h"
#include "client/client.h"
#include "feed/services/backup/bucket_restore.h"
#include "feed/services/backup/check.h"
#include "feed/services/cluster/remaining_loss.h"

namespace carillon::backup {

struct RestoreChoice {
  std::optional<std::string> bucket = {};  // nullopt: the whole cluster
  std::string into = {};                   // of one bucket; empty: its own name
  std::optional<Epoch> from = {};
  std::optional<Epoch> to = {};
  LineFilter filter = {};
  std::optional<std::uint64_t> ttl_seconds = {};  // of the buckets of events that it creates
  std::set<std::string> with = {};                // "hooks", "groups", "alerts", "accounts"
  bool is_only_accounts = false;
  bool reads_first = true;
};

// One run of `carillon restore`: it prepares all buckets, and only then changes the cluster.
// Threads: one caller at a time.
class RestoreRun {
 public:
  struct Bucket {
    enum class Change : std::uint8_t { kNone, kCreate, kSet };

    SavedBucket saved;  // `removed_at` is that of the newest state
    std::string name;   // in the cluster
    Change change = Change::kNone;
    RestoreRequest request = {};
    BucketProperties properties = {};            // after the change
    BucketEdges edges = {};                      // before the change
    std::unique_ptr<BucketRestore> events = {};  // null: it restores none
    RestorePreview preview = {};
    // After the restore: the events of its result that the cluster's deletions have taken out
    // again, and what RefillTarget::DescribeRest says.
    std::uint64_t deleted_events = 0;
    RemainingLoss rest = {};
    std::vector<std::string> gaps = {};  // a sentence for each gap of the backup that it meets
  };

  // All pointers outlive it.
  RestoreRun(Client* client, carillon::Catalog* catalog, Repository* repository,
             RestoreChoice choice, Progress progress);

  // Works out what the restore would do, and changes nothing. NOT_FOUND: the backup does not have
  // the chosen bucket or point in time. DATA_LOSS: its snapshot of buckets and accounts is damaged.
  // FAILED_PRECONDITION: a chunk is too large or too old for the bucket that it would go into.
  Status Prepare();
  // The warnings that Prepare has found, even if it failed.
  const std::vector<std::string>& warnings() const { return warnings_; }
  // The buckets to restore, in the order in which they are restored.
  const std::vector<Bucket>& buckets() const { return buckets_; }
  const Uuid& saved_cluster() const { return saved_cluster_; }
  // The types of saved definitions that a restore of all buckets leaves out, named as in
  // RestoreChoice::with: "hooks", "groups", or "alerts".
  const std::vector<std::string>& left_out() const { return left_out_; }
  // Whether the choice includes users and tenants, and whether the backup has saved them.
  bool WantsAccounts() const;
  bool has_saved_accounts() const { return state_.accounts.has_value(); }

  // Both require that Prepare was OK.
  Status RestoreBuckets();
  // Restores users and tenants. False: the backup has none, or the choice leaves them out.
  // FAILED_PRECONDITION: the cluster already has different ones.
  StatusOr<bool> RestoreAccounts();

 private:
  Status ReadStates();
  StatusOr<bool> NeedsViews(const SavedBucket& views);
  Status ChooseBuckets();
  void Add(const SavedBucket& saved, RestoreRequest request);
  Status PrepareBucket(Bucket* bucket, const std::vector<NamedBucket>& present);
  Status ChangeBucket(const Bucket& bucket);
  std::optional<std::uint64_t> WrittenAt(const Bucket& bucket, const ChunkKey& key) const;

  Client* const client_;
  carillon::Catalog* const catalog_;
  Repository* const repository_;
  const RestoreChoice choice_;
  const Progress progress_;
  Uuid saved_cluster_;
  bool is_own_cluster_ = false;
  SavedState state_;  // as of the chosen time
  SavedState newest_;
  CheckedStates all_states_;
  std::vector<Bucket> buckets_;
  std::vector<std::string> left_out_;
  std::vector<std::string> warnings_;
};

}  // namespace carillon::backup
