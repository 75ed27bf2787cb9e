#include "server/node/membership/removed_members.h"

#include <algorithm>

namespace carillon {

bool RemovedMembers::HandleNewState(const ClusterState& before, const ClusterState& after,
                                    Instant now) {
  std::erase_if(forgotten_at_, [now](Instant at) { return at + kRemembered <= now; });
  bool has_news = false;
  for (const Member& member : before.members) {
    const Member* const still = after.FindMember(member.node);
    if (still != nullptr) {
      has_news = has_news || (IsGoneForGood(*still) && !IsGoneForGood(member));
    } else if (IsGoneForGood(member) || member.role == MemberRole::kNormal) {
      // A normal one: this node has missed the versions in between.
      forgotten_at_.push_back(now);
      has_news = true;
    }
  }
  return has_news;
}

std::size_t RemovedMembers::LatelyAt(Instant now) const {
  return static_cast<std::size_t>(
      std::ranges::count_if(forgotten_at_, [now](Instant at) { return now < at + kRemembered; }));
}

}  // namespace carillon
