#include "ring/changes/unfinished_join.h"

#include "ring/changes/staging.h"
#include "ring/state/member_index.h"

namespace carillon {

const Member* FindUnfinished(const ClusterState& state, const Member& member) {
  for (std::size_t i = 0; i < state.members.size(); ++i) {
    const Member& other = state.members[i];
    if (other.role == MemberRole::kJoining && other.node != member.node &&
        other.name == member.name && other.address == member.address &&
        !OwnsOrWillOwn(state, static_cast<std::uint16_t>(i))) {
      return &other;
    }
  }
  return nullptr;
}

StatusOr<ClusterState> WithRemoved(const ClusterState& state, const NodeId& node) {
  const Member* member = state.FindMember(node);
  if (member != nullptr && member->role != MemberRole::kNormal) {
    return WithMemberForgotten(state, node);
  }
  return WithStaged(state, {.kind = StagedChange::Kind::kRemove, .node = node});
}

}  // namespace carillon
