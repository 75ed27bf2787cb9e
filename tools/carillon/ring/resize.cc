#include "tools/carillon/ring/resize.h"

#include <algorithm>

#include "base/contains.h"
#include "base/text/units.h"
#include "ring/changes/staged_order.h"
#include "ring/report/ring_summary.h"

namespace carillon {

std::size_t RingSize(const ClusterState& state) {
  return static_cast<std::size_t>(
      std::ranges::count(state.members, MemberRole::kNormal, &Member::role));
}

StatusOr<std::vector<StagedChange>> ChangesToResize(const ClusterView& view, std::size_t nodes) {
  const ClusterState& state = *view.state;
  const std::size_t size = RingSize(state);
  std::vector<StagedChange> changes;
  if (nodes == size) return changes;
  const bool grows = nodes > size;
  const std::size_t needed = grows ? nodes - size : size - nodes;
  std::vector<std::size_t> order = ByName(state);
  if (!grows) std::ranges::reverse(order);
  for (const std::size_t i : order) {
    const Member& member = state.members[i];
    const bool fits = grows ? member.role == MemberRole::kJoining && IsWell(view.HealthOf(i))
                            : member.role == MemberRole::kNormal;
    if (!fits || changes.size() == needed) continue;
    StagedChange& change = changes.emplace_back();
    change.kind = grows ? StagedChange::Kind::kJoin : StagedChange::Kind::kLeave;
    change.node = member.node;
  }
  if (changes.size() < needed) {
    return Unavailable("waiting for {} to start with --join",
                       Counted(needed - changes.size(), "more node"));
  }
  for (const StagedChange& staged : state.staged) {
    if (Contains(changes, staged)) continue;
    return FailedPrecondition(
        "'{}' is staged, and is not part of this resize: commit it, or run carillon ring clear",
        Describe(state, staged));
  }
  return changes;
}

}  // namespace carillon
