#pragma once

#include <string>
#include <vector>

#include "base/time/clock.h"
#include "ring/state/cluster_state.h"

namespace carillon {

// The nodes that have left the ring without a handoff. Such a node may have been a fallback for a
// replica, so a manifest entry that it acknowledged has one copy fewer until the replicas compare
// their manifests. Pure. One owner at a time.
class RemovedMembers {
 public:
  // How long a removed node is remembered. Its removal starts a round of anti-entropy, and this
  // allows time for that round and two more.
  static constexpr Duration kRemembered = std::chrono::minutes(3);

  // Handles a ring change. Returns true if the change declares a node permanently lost, or drops a
  // node that has not handed off its data.
  bool HandleNewState(const ClusterState& before, const ClusterState& after, Instant now);
  // One entry for each node that left the ring without a handoff within the last kRemembered. The
  // entry is the node's rack, or "" if the commits that the node acknowledged are not known to have
  // copies in `w` of the current racks. It serves to decide if a listing is partial
  // (list_coverage.h).
  std::vector<std::string> RacksAt(Instant now) const;

 private:
  struct Forgotten {
    Instant at;
    std::string rack;
  };
  std::vector<Forgotten> forgotten_;
};

}  // namespace carillon
