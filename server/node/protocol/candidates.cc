#include "server/node/protocol/candidates.h"

#include <algorithm>

namespace carillon {

std::vector<MemberIndex> HomesToAsk(const Scene& scene, PartitionId partition,
                                    const std::string& bucket) {
  const PartitionHomes& homes = scene.state->placement[partition.value()];
  const std::uint32_t n_val = scene.RulesOf(bucket).MostHomes();
  std::vector<MemberIndex> order = ReadOrderOf(homes, n_val);
  // Of those that serve reads in this phase, this node is the nearest.
  const std::size_t serving =
      std::min<std::size_t>(homes.phase == Phase::kReadNew ? homes.next.size() : homes.homes.size(),
                            std::max<std::uint32_t>(n_val, 1));
  const auto self =
      std::find(order.begin(), order.begin() + static_cast<std::ptrdiff_t>(serving), scene.self);
  if (self != order.begin() + static_cast<std::ptrdiff_t>(serving)) {
    std::rotate(order.begin(), self, self + 1);
  }
  std::stable_partition(order.begin(), order.end(),
                        [&](MemberIndex member) { return scene.IsUp(member); });
  return order;
}

std::vector<MemberIndex> CandidatesOf(const Scene& scene, PartitionId partition,
                                      const std::string& bucket) {
  std::vector<MemberIndex> order = HomesToAsk(scene, partition, bucket);
  // Who they are must not depend on who seems to be up: a writer and a reader may disagree on that.
  std::vector<MemberIndex> others = FallbacksOf(
      *scene.state, partition, order, kMaxCandidates - std::min(kMaxCandidates, order.size()),
      [](MemberIndex /*member*/) { return true; });
  std::stable_partition(others.begin(), others.end(),
                        [&](MemberIndex member) { return scene.IsUp(member); });
  order.insert(order.end(), others.begin(), others.end());
  if (order.size() > kMaxCandidates) order.resize(kMaxCandidates);
  return order;
}

std::vector<MemberIndex> SearchOrderOf(const Scene& scene, PartitionId partition,
                                       const std::string& bucket) {
  std::vector<MemberIndex> order = CandidatesOf(scene, partition, bucket);
  if (scene.time.now >= scene.state_since + kWideSearchTime) return order;
  const std::vector<MemberIndex> others =
      FallbacksOf(*scene.state, partition, order, kMaxSearched - order.size(),
                  [&](MemberIndex member) { return scene.IsUp(member); });
  order.insert(order.end(), others.begin(), others.end());
  return order;
}

std::vector<MemberIndex> ReadHomesOf(const PartitionHomes& partition, std::uint32_t n_val) {
  WriteSets sets = WriteSetsOf(partition, n_val);
  return std::move(partition.phase == Phase::kReadNew ? sets.next : sets.homes);
}

bool MayHoldForOthers(const Scene& scene, MemberIndex index) {
  const Member& member = scene.state->members[index];
  if (member.role == MemberRole::kJoining) return false;
  return !IsGoneForGood(member) || scene.IsUp(index);
}

}  // namespace carillon
