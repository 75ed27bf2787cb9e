#pragma once

#include <string>
#include <vector>

#include "ring/state/cluster_state.h"

namespace carillon {

// What an admin does about a node whose process the cluster refuses, because its data directory is
// an old copy. The node and `ring status` give this same advice.
struct OldCopyAdvice {
  std::string text;     // contains `command`
  std::string command;  // makes the old copy the node
};

// `old_copies`: the nodes that are known to run on an old copy, with `member` among them. The
// command is `ring readmit` if the other voters are a majority, and `force-recover` otherwise.
// Pure. Cost: two trial changes of the state.
OldCopyAdvice AdviceOnOldCopy(const ClusterState& state, const Member& member,
                              const std::vector<NodeId>& old_copies);

}  // namespace carillon
