#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/admin/catalog.h"
#include "client/client.h"
#include "feed/services/backup/check.h"
#include "feed/services/backup/gaps.h"
#include "feed/services/backup/packs.h"
#include "ring/state/cluster_state.h"

namespace carillon::backup {

struct BackupPassResult {
  std::uint64_t chunks = 0;
  std::uint64_t events = 0;
  std::uint64_t value_bytes = 0;
  std::uint64_t removals = 0;
  std::uint64_t compared_hours = 0;
  bool has_saved_state = false;
  bool has_missed_seconds = false;  // it has added them to the backup's gaps

  std::uint64_t incomplete_hours = 0;  // a chunk of each was left out
  Status last_left_out;
  std::vector<ChunkKey> conflicts;  // the backup has these keys with other bytes
  std::vector<Damage> damage;
  std::vector<std::string> missed;    // a sentence for each bucket whose events expired unsaved
  std::vector<std::string> warnings;  // of errors that leave no event unsaved
  std::vector<std::string> losses;    // a sentence for each bucket with a loss (SourceLosses)
  std::vector<std::string> lost;      // one for each of which the pass has met unsaved, lost chunks
  // The first error. The pass continues with the other buckets, unless it is cancelled.
  Status failure;
};

// Backs up a cluster in passes. Each pass saves the new chunks, and the removals: the manifest
// entries that mark chunks as deleted. Between passes it remembers which hours are done.
// Threads: one caller at a time. Memory: two pack files (of chunk data, up to 64 MiB each), and the
// catalog entries of one hour of each bucket.
class BackupPasses {
 public:
  struct Options {
    std::optional<std::string> only_bucket = {};  // of events
    bool saves_accounts = true;
    Progress progress = {};
  };

  using ReadState = std::function<StatusOr<ClusterState>()>;

  // All pointers outlive it.
  BackupPasses(Client* client, carillon::Catalog* catalog, ReadState read_state,
               Repository* repository, Options options);
  ~BackupPasses();

  // Reads the cluster state, which also tests the user's permissions, and only then marks the
  // destination as this cluster's backup. True: the destination held no backup yet. Errors: as
  // Repository::Claim.
  StatusOr<bool> Begin();
  // Sets when the last complete pass of an earlier process began, which may be later than the
  // backup's own record of it (SavedGaps).
  void SetLastPass(Epoch began) { last_pass_ = began; }
  // Requires: Begin was OK.
  BackupPassResult RunPass();

 private:
  struct BucketCopy;

  Status ReadCluster();
  Status CheckDestination();
  Status SaveState(BackupPassResult* result);
  Status SaveBucket(const SavedBucket& bucket, BackupPassResult* result);
  void NoteLosses(const SavedBucket& bucket, const BucketEdges& edges, BucketCopy* copy,
                  BackupPassResult* result);
  void FindMissedSeconds(const SavedBucket& bucket, std::uint64_t began, BucketCopy* copy,
                         BackupPassResult* result);
  Status SaveGaps(const SavedBucket& bucket, BucketCopy* copy);

  Client* const client_;
  carillon::Catalog* const catalog_;
  const ReadState read_state_;
  Repository* const repository_;
  const Options options_;
  PackWriter packs_;
  std::optional<SeenState> seen_;
  std::optional<ClusterVersion> saved_version_;  // `state_` is right for it
  std::optional<Epoch> last_pass_;
  Instant check_state_at_;
  SavedState state_;
  std::map<BucketLife, std::unique_ptr<BucketCopy>> buckets_;
};

}  // namespace carillon::backup
