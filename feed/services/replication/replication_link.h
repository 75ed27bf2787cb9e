#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "client/admin/catalog.h"
#include "client/client.h"
#include "feed/services/cluster/refill_target.h"
#include "feed/services/replication/replicator.h"

namespace carillon {

// The name under which a replication seals. One that 0.9.0 set up keeps its number as its name.
std::string WriterOfReplication(const v1::Copy& copy);

// The user's settings for a replication.
struct LinkOptions {
  std::string bucket;
  std::string dc;
  std::optional<Epoch> since = {};  // nullopt: as the replication was set up, or else everything
  std::uint64_t bytes_per_second = 0;
  std::uint64_t max_lag_seconds = 60;
  std::string source_name = {};  // its endpoints, for the status
  // Adds advice for the user to an error from asking the source for its cluster id, which is the
  // first request that a replication sends there.
  std::function<Status(const Status&)> explain_source_failure = std::identity();
};

// The two clusters of a replication, and the checks that keep it from losing events.
// Threads: one caller at a time; the objects that SourceSide and TargetSide return may each be used
// by a thread of their own.
class ReplicationLink {
 public:
  // All pointers outlive it.
  ReplicationLink(Environment* environment, LinkOptions options, Client* source,
                  Catalog* source_catalog, Client* target, Catalog* target_catalog);

  Environment* environment() const { return environment_; }
  const LinkOptions& options() const { return options_; }
  ClusterSide SourceSide() const { return SideOf(source_); }
  ClusterSide TargetSide() const { return SideOf(target_); }
  // The target as a copier writes to it. `is_home`: the dc may be written and deleted there.
  RefillTarget TargetToFill(bool is_home) const;
  // The source's edges, as of the last UpdateFromSource.
  const BucketEdges& source_edges() const { return source_edges_; }
  // The first second from `since` on that the target may not have had before early removal came to
  // it. Call it before anything is copied.
  StatusOr<Epoch> FindFirstUncopied(const BucketEdges& source, Epoch since);

  // Stores the status in the target.
  Status Report(const v1::Copy& status) const { return target_.catalog->ReportCopy(status); }
  // The target's status of this replication. nullopt: it is not set up.
  StatusOr<std::optional<v1::Copy>> FindStatus() const { return FindReplication(target_); }
  // Returns the initial status of a replication that begins now, without storing it.
  // FAILED_PRECONDITION: the bucket is a system bucket or a view; or the source's bucket was once
  // removed, and replicating that removal would delete events in the target.
  StatusOr<v1::Copy> MakeStatus();
  // FAILED_PRECONDITION: the dc has live writers in the target.
  Status CheckNotWrittenHere();
  // Updates the fields of `status` that describe the source.
  // FAILED_PRECONDITION: the dc would be replicated back into the cluster where it is written.
  Status UpdateFromSource(v1::Copy* status);
  // Returns a warning that --dc may be wrong, if a sample of the source's seconds lacks this
  // replication's dc but has other dcs that nothing replicates. Empty: there is no such sign.
  StatusOr<std::string> DescribeMissingDc();
  // Returns the dcs that occur in the last 90 seconds of the source's bucket, and for which neither
  // the source nor the target has a replication.
  StatusOr<std::set<std::string>> FindUnreplicatedDcs();
  // Lists in `status` the source's deletions that the target's admin must repeat, because they
  // cover seconds that have expired only in the source, that either cluster hides, or that precede
  // the replication's first second. Cost: little. But if the source shows seconds that are not
  // whole, a new deletion costs a list of its part of them in each cluster.
  // `applied_until`: as in DeletionsOfClusters.
  Status FindDeletionsToRepeat(v1::Copy* status, std::uint64_t applied_until);
  // Retires the target's dictionaries that the source has retired or removed. They may contain
  // values of deleted events, and only a retired one is ever removed. Cost: a list in each cluster.
  Status RetireDictionaries();
  // Whether the source's bucket was removed after `status` was made.
  StatusOr<bool> IsSourceBucketRemoved(const v1::Copy& status);
  // ABORTED: the source or the target has another cluster id than at the first call. Connect again.
  Status CheckClusters();

 private:
  struct End {
    Status CheckId();

    Client* const client;
    Catalog* const catalog;
    const std::string label;
    std::optional<Uuid> id = {};
  };

  ClusterSide SideOf(const End& end) const {
    return {environment_, end.client, options_.bucket, end.catalog, end.label};
  }
  StatusOr<std::optional<v1::Copy>> FindReplication(const End& end) const;
  StatusOr<bool> TargetHasEvents(EpochRange range);
  StatusOr<Epoch> FindLimitOfUnreached(EpochRange range);
  Status EraseReplicatedDcs(std::set<std::string>* dcs);
  Status CheckRemovalIsHarmless(std::uint64_t removed_at);

  Environment* const environment_;
  const LinkOptions options_;
  End source_;
  End target_;
  BucketEdges source_edges_;
  // The results of FindLimitOfUnreached in the last search for deletions, which may be repeated.
  std::map<std::string, Epoch> missed_limits_;
};

}  // namespace carillon
