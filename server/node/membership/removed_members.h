#pragma once

#include <string>
#include <vector>

#include "base/time/clock.h"
#include "ring/state/cluster_state.h"

namespace carillon {

// The members that have left the ring without a handoff. Such a member may have been a fallback for
// a replica, so a manifest line that it acknowledged has one copy fewer until the replicas compare
// their lines. Pure. One owner at a time.
class RemovedMembers {
 public:
  // A round of anti-entropy starts with the removal. This is time for that and for two more.
  static constexpr Duration kRemembered = std::chrono::minutes(3);

  // Handles a ring change. True: it gives up or drops a node that has not handed off its data.
  bool HandleNewState(const ClusterState& before, const ClusterState& after, Instant now);
  // One entry for each such node that was dropped from the ring within kRemembered: its rack, or ""
  // if its commits are not known to be on w of the current racks (list_coverage.h).
  std::vector<std::string> RacksAt(Instant now) const;

 private:
  struct Forgotten {
    Instant at;
    std::string rack;
  };
  std::vector<Forgotten> forgotten_;
};

}  // namespace carillon
