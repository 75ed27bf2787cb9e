#pragma once

#include "ring/state/cluster_state.h"

// Nodes that were admitted but may never have run, because their first start was killed. They own
// no partition and have no vote, so they can be removed or replaced at once. Pure.
namespace carillon {

// The joining member that has the name and the address of `member`, and another node id: an earlier
// try of the same node. nullptr: there is none. WithJoining lets `member` take its place.
const Member* FindUnfinished(const ClusterState& state, const Member& member);

// Returns the next cluster state for `carillon ring remove`. A joining or leaving member is deleted
// at once (WithMemberForgotten); for a normal member, kRemove is staged. Errors: those of these two
// operations.
StatusOr<ClusterState> WithRemoved(const ClusterState& state, const NodeId& node);

}  // namespace carillon
