#include "server/node/repair/losses.h"

#include <algorithm>
#include <limits>

namespace carillon {

bool Losses::Hear(std::uint64_t number) {
  if (number <= newest_) return false;
  newest_ = number;
  return true;
}

void Losses::HandlePulled(PartitionId partition, const NodeId& source, std::uint64_t known) {
  if (known == 0) return;
  std::uint64_t& pulled = pulled_[{partition, source}];
  pulled = std::max(pulled, known);
}

// All that was lost up to this number is back.
std::uint64_t Losses::GotBack(PartitionId partition, const ClusterState& state,
                              const BucketRules& rules, const NodeId& self) const {
  const PartitionHomes& homes = state.placement[partition.value()];
  for (const Quorum& quorum : WriteQuorumsOf(homes, rules)) {
    if (quorum.wanted < 2) return 0;
  }
  std::uint64_t number = std::numeric_limits<std::uint64_t>::max();
  for (const MemberIndex home : WriteSetsOf(homes, rules.MostHomes()).members) {
    const Member& member = state.members[home];
    if (member.node == self || IsGoneForGood(member)) continue;
    const auto pulled = pulled_.find({partition, member.node});
    number = std::min(number, pulled == pulled_.end() ? 0 : pulled->second);
  }
  return number;
}

std::vector<PartitionId> Losses::StillLost(const LostHere& lost, const ClusterState& state,
                                           const NodeId& self) const {
  std::vector<PartitionId> still;
  if (lost.ranges.empty() || !state.IndexOf(self) || state.FindBucket(lost.bucket) == nullptr)
    return still;
  const BucketRules rules = RulesOf(state, lost.bucket);
  const std::uint32_t shift = 16 - state.partition_bits;
  for (std::size_t p = 0; p < state.partitions(); ++p) {
    std::uint64_t number = 0;
    for (const LostRange& range : lost.ranges) {
      const std::size_t first = static_cast<std::size_t>(range.first_position) >> shift;
      const std::size_t last = static_cast<std::size_t>(range.last_position) >> shift;
      const bool covers = first <= p && p <= last;
      if (covers) number = std::max(number, range.number);
    }
    const PartitionId partition(static_cast<std::uint16_t>(p));
    if (number == 0) continue;
    // What was held here for the homes of another partition is pulled by nobody.
    if (GotBack(partition, state, rules, self) < number) still.push_back(partition);
  }
  return still;
}

}  // namespace carillon
