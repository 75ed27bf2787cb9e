#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "server/node/protocol/outbox.h"

namespace carillon {

// Replicas differ permanently in the hours before a bucket's edge of early removal. This class
// remembers the digests with which such an hour was pulled, so that anti-entropy lists the hour
// again only after a change. Memory: a hash for each such hour, partition, and source.
// Pure. One owner at a time.
class UnevenHours {
 public:
  using Source = std::pair<PartitionId, NodeId>;
  using Hashes = std::set<std::uint64_t>;

  // Whether the last successful pull from `source` met the same two digests in an hour before the
  // edge. Adds the hash of such an hour to `met`.
  bool IsPulled(const Source& source, const DigestLine& theirs, const DigestLine& ours,
                const Scene& scene, Hashes* met) const;
  // Call it when a pull has succeeded.
  void Remember(const Source& source, Hashes met, const ClusterState& state);

  // Whether a pull leaves an entry out, because it is before this node's edge. Removals are pulled
  // at any age, so that deletions reach the chunks that remain.
  bool IsBeforeEdge(const EntryLine& entry, const std::string& bucket, const Scene& scene) const;
  // While it is set, pulls disregard this node's edges.
  void set_copies_back(bool copies_back) { copies_back_ = copies_back; }

 private:
  std::map<Source, Hashes> pulled_;
  bool copies_back_ = false;
};

}  // namespace carillon
