#include "server/node/repair/losses.h"

#include <algorithm>
#include <limits>

#include "base/contains.h"
#include "ring/state/bucket_ttl.h"

namespace carillon {
namespace {

// The number of the newest of `ranges` that touches `partition` from the second `first` on. 0:
// none.
std::uint64_t NewestLoss(std::span<const LostRange> ranges, PartitionId partition,
                         std::uint32_t partition_bits, Epoch first) {
  const std::uint32_t shift = 16 - partition_bits;
  std::uint64_t number = 0;
  for (const LostRange& range : ranges) {
    const bool covers = range.first_position >> shift <= partition.value() &&
                        partition.value() <= range.last_position >> shift;
    if (covers && range.limit >= first) number = std::max(number, range.number);
  }
  return number;
}

}  // namespace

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
std::uint64_t Losses::GotBack(PartitionId partition, const PartitionHomes& homes,
                              const ClusterState& state, const BucketRules& rules,
                              const NodeId& self) const {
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
  for (std::size_t p = 0; p < state.partitions(); ++p) {
    const PartitionId partition(static_cast<std::uint16_t>(p));
    const std::uint64_t number = NewestLoss(lost.ranges, partition, state.partition_bits, Epoch(0));
    if (number == 0) continue;
    // What was held here for the homes of another partition is pulled by nobody.
    if (GotBack(partition, state.placement[p], state, rules, self) < number) {
      still.push_back(partition);
    }
  }
  return still;
}

// Each acknowledged write is on the present homes, by the rule before any settling. So the new
// replicas need not be pulled from, and a smaller w of theirs makes no loss permanent.
std::vector<std::string> Losses::BucketsLacking(std::span<const LostRange> losses,
                                                PartitionId partition, const ClusterState& state,
                                                const NodeId& self,
                                                std::uint64_t now_seconds) const {
  std::vector<std::string> buckets;
  const auto member = state.IndexOf(self);
  if (losses.empty() || !member || partition.value() >= state.placement.size()) return buckets;
  const PartitionHomes& placed = state.placement[partition.value()];
  const PartitionHomes present{.homes = placed.homes};
  for (const auto& [name, properties] : state.buckets) {
    const BucketRules rules = RulesOf(state, name);
    // In the last phase of a move, the new replicas have all data, and the move cannot be aborted.
    if (placed.phase != Phase::kDual && !rules.before) continue;
    const BucketRules kept_by{.now = rules.before.value_or(rules.now), .before = {}};
    if (!Contains(WriteSetsOf(present, kept_by.now.n_val).homes, *member)) continue;
    const Epoch first = EdgesOf(state, name, now_seconds).ShownFor(1);
    const std::uint64_t number = NewestLoss(losses, partition, state.partition_bits, first);
    if (GotBack(partition, present, state, kept_by, self) < number) buckets.push_back(name);
  }
  return buckets;
}

}  // namespace carillon
