#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/ids.h"
#include "ring/placement/preference_list.h"

namespace carillon {

// Something that this node's store had acknowledged and does not have any more: a missing segment,
// damaged records that the index did not know, a data directory that is gone.
struct LostRange {
  std::uint64_t number = 0;  // greater than of what was lost before; since the store was opened
  std::uint16_t first_position = 0;  // on the ring
  std::uint16_t last_position = 0xffff;
};
// What may be missing in an answer of the store.
struct LostHere {
  std::string bucket;
  std::vector<LostRange> ranges;  // empty: nothing
};

// Which partitions this node has got back from their other homes after its store lost something.
//
// Whatever was acknowledged by w homes, w > 1, is with another one. So a partition is whole again
// when it was pulled from all the others after the loss was known. Of a bucket with w 1, or of a
// ring of one, nothing comes back: it stays lost until the store forgets it
// (`carillon segment accept-loss`).
//
// Pure. Memory: a number for each partition and home that was pulled from after a loss.
class Losses {
 public:
  // The store has lost something, numbered up to `number`. True: that is news.
  bool Hear(std::uint64_t number);
  std::uint64_t newest() const { return newest_; }

  // A pull of everything that `source` has of a partition ended well. `known`: newest() when it
  // began.
  void HandlePulled(PartitionId partition, const NodeId& source, std::uint64_t known);
  // Partitions have other numbers.
  void Forget() { pulled_.clear(); }

  // Those of `lost` that node `self` is a home of and has not got back, ascending.
  std::vector<PartitionId> StillLost(const LostHere& lost, const ClusterState& state,
                                     const NodeId& self) const;

 private:
  std::uint64_t GotBack(PartitionId partition, const ClusterState& state, const BucketRules& rules,
                        const NodeId& self) const;

  std::uint64_t newest_ = 0;
  std::map<std::pair<PartitionId, NodeId>, std::uint64_t> pulled_;
};

}  // namespace carillon
