#pragma once

#include <cstddef>
#include <vector>

#include "base/time/clock.h"
#include "ring/state/cluster_state.h"

namespace carillon {

// The members that have left the ring without a handoff. Such a member may have stood in for a
// home, so a line that it acknowledged has one copy fewer until the homes compare their lines.
// Pure. One owner at a time.
class RemovedMembers {
 public:
  // A round of anti-entropy starts with the removal. This is time for that and for two more.
  static constexpr Duration kRemembered = std::chrono::minutes(3);

  // The ring has changed. True: it has given up or forgotten such a member.
  bool HandleNewState(const ClusterState& before, const ClusterState& after, Instant now);
  // How many the ring has forgotten within kRemembered.
  std::size_t LatelyAt(Instant now) const;

 private:
  std::vector<Instant> forgotten_at_;
};

}  // namespace carillon
