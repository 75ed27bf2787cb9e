#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "base/ids.h"
#include "ring/placement/preference_list.h"

namespace carillon {

// Acknowledged data that this node's store has lost: a missing segment, damaged records that were
// not in the index, or a missing data directory.
struct LostRange {
  std::uint64_t number = 0;          // increases with each loss since the store was opened
  std::uint16_t first_position = 0;  // on the ring
  std::uint16_t last_position = 0xffff;
  Epoch limit = Epoch(kMaxEpoch);  // the lost data is of earlier seconds
};
// The ranges of the ring in which this node's store has lost data of `bucket`, so that a read from
// the store may be incomplete.
struct LostHere {
  std::string bucket;
  std::vector<LostRange> ranges;  // empty: nothing
};

// Tracks which partitions this node has recovered from their other replicas after a data loss.
//
// Data that w > 1 replicas acknowledged is also on another replica. So a partition is complete
// again once it has been pulled from all other replicas after the loss was known. With w = 1, or on
// a single node, nothing can be recovered: the data counts as lost until an admin accepts that
// (`carillon segment accept-loss`).
//
// Pure. Memory: a number for each partition and replica that was pulled from after a loss.
class Losses {
 public:
  // A LostRange::number that no pull makes good.
  static constexpr std::uint64_t kNeverRecovered = ~std::uint64_t{0};

  // The store numbers its data losses in ascending order. Records that those up to `number` have
  // happened, and returns true if one of them was not known yet.
  bool Hear(std::uint64_t number);
  std::uint64_t newest() const { return newest_; }

  // Records a successful pull of a whole partition from `source`. `known`: the number of the newest
  // data loss (newest()) when the pull began.
  void HandlePulled(PartitionId partition, const NodeId& source, std::uint64_t known);
  // Forgets from which replicas each partition was pulled. Call it when the partitions are
  // renumbered.
  void Forget() { pulled_.clear(); }

  // The partitions in `lost` that `self` has not recovered; ascending. They include partitions of
  // which `self` is not a replica, because it does not pull those.
  std::vector<PartitionId> StillLost(const LostHere& lost, const ClusterState& state,
                                     const NodeId& self) const;

  // The buckets for which `self` cannot be the source of a move or of settling in `partition`: it
  // is one of the replicas that acknowledged their writes, and has not recovered from `losses`.
  // Data that has expired does not count.
  std::vector<std::string> BucketsLacking(std::span<const LostRange> losses, PartitionId partition,
                                          const ClusterState& state, const NodeId& self,
                                          std::uint64_t now_seconds) const;

 private:
  std::uint64_t GotBack(PartitionId partition, const PartitionHomes& homes,
                        const ClusterState& state, const BucketRules& rules,
                        const NodeId& self) const;

  std::uint64_t newest_ = 0;
  std::map<std::pair<PartitionId, NodeId>, std::uint64_t> pulled_;
};

}  // namespace carillon
