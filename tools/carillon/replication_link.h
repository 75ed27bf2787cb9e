#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "client/admin/catalog.h"
#include "feed/services/replication/replicator.h"
#include "tools/carillon/cluster_side.h"

namespace carillon {

class StopSignal;

// What the user has asked to replicate.
struct LinkOptions {
  ClientOptions source;
  ClientOptions target;
  std::string bucket;
  std::string dc;
  std::optional<Epoch> since = {};  // nullopt: as the replication was set up, or else everything
  std::uint64_t bytes_per_second = 0;
  std::uint64_t max_lag_seconds = 60;
};

// The connections of a replication to its two clusters, and the rules for setting one up.
// Threads: the sides have one caller at a time; the other functions may be called beside it.
class ReplicationLink {
 public:
  // As Client::Connect.
  static StatusOr<std::unique_ptr<ReplicationLink>> Connect(const LinkOptions& options);

  CopySide* source() { return &source_.side; }
  CopySide* target() { return &target_.side; }
  Catalog* target_catalog() { return target_.catalog.get(); }

  // The target's status of this replication. nullopt: it is not set up.
  StatusOr<std::optional<v1::Copy>> FindStatus();
  // The status of a replication that begins now; it is not stored. FAILED_PRECONDITION: the bucket
  // cannot be replicated, or the source's removals would delete events of the target.
  StatusOr<v1::Copy> MakeStatus();
  // FAILED_PRECONDITION: the dc has live writers in the target.
  Status CheckNotWrittenHere();
  // Reads from the source what `status` says of it. FAILED_PRECONDITION: the dc would come back to
  // the cluster where it is written.
  Status UpdateFromSource(v1::Copy* status);
  // The dcs of the source that nothing replicates, if they suggest a mistake: a sample of the
  // source has them, and lacks this replication's dc. Empty: there is no such sign.
  StatusOr<std::string> DescribeMissingDc();
  // The dcs of the source's last 90 seconds that are replicated into neither of the two clusters.
  StatusOr<std::set<std::string>> FindUnreplicatedDcs();
  // As UpdateDeletionsToRepeat. Cost: little, unless the target has the longer ttl.
  Status FindDeletionsToRepeat(v1::Copy* status);
  // Retires the target's dictionaries that the source has retired or removed. They may contain
  // values of deleted events, and only a retired one is ever removed. Cost: a list in each cluster.
  Status RetireDictionaries();
  // Whether the source's bucket was removed after `status` was made.
  StatusOr<bool> IsSourceBucketRemoved(const v1::Copy& status);
  // ABORTED: another cluster answers at one end than at the first call. Connect again.
  Status CheckClusters();

 private:
  struct End {
    End(std::unique_ptr<Client> to_nodes, std::unique_ptr<Catalog> to_catalog,
        const std::string& bucket, const std::string& name);
    // For the thread that does not use `side`.
    ClusterSide OtherSide() const { return {client.get(), catalog.get(), side.bucket(), label}; }
    Status CheckId();

    const std::unique_ptr<Client> client;
    const std::unique_ptr<Catalog> catalog;
    const std::string label;
    ClusterSide side;
    std::optional<Uuid> id;
  };

  ReplicationLink(const LinkOptions& options, std::unique_ptr<Client> source,
                  std::unique_ptr<Catalog> source_catalog, std::unique_ptr<Client> target,
                  std::unique_ptr<Catalog> target_catalog);
  Status ExplainSourceFailure(const Status& status) const;
  StatusOr<bool> TargetHasEvents(EpochRange range);
  Status LeaveOutReplicated(std::set<std::string>* dcs);
  Status CheckRemovalIsHarmless(std::uint64_t removed_at);

  const LinkOptions options_;
  End source_;
  End target_;
};

// Replicates until `stop`, and reports its status to the target. It waits for clusters that are
// unreachable. Errors: the replication cannot be set up, forms a circle, or has lost its source's
// bucket.
Status RunReplicationService(const LinkOptions& options, StopSignal* stop);

}  // namespace carillon
