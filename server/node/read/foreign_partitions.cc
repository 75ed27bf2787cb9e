#include "server/node/read/foreign_partitions.h"

#include "base/contains.h"
#include "ring/placement/preference_list.h"

namespace carillon {

void ForeignPartitions::TakeMovedAway(const ClusterState& before, const ClusterState& now,
                                      const NodeId& self) {
  if (before.partitions() != now.partitions()) return;  // see Forget
  const auto is_home = [&](const ClusterState& state, std::size_t partition) {
    const auto index = state.IndexOf(self);
    return index && Contains(WriteSetsOf(state.placement[partition], kMaxReplicas).members, *index);
  };
  for (std::size_t p = 0; p < now.partitions(); ++p) {
    if (is_home(before, p) && !is_home(now, p)) Take(PartitionId(static_cast<std::uint16_t>(p)));
  }
}

void ForeignPartitions::BeginLook() {
  older_.merge(taken_);
  taken_.clear();
}

// What the first look finds may be of an earlier process. Any later line has passed Take.
bool ForeignPartitions::MayHaveLines(PartitionId partition) const {
  return !has_looked_ || older_.contains(partition) || taken_.contains(partition) ||
         (held_.contains(partition) && !without_lines_.contains(partition));
}

void ForeignPartitions::EndLook(const std::set<PartitionId>& held) {
  std::set<PartitionId> without_lines = held;
  std::erase_if(without_lines, [this](PartitionId one) { return MayHaveLines(one); });
  without_lines_ = std::move(without_lines);
  held_ = held;
  older_.clear();
  has_looked_ = true;
}

void ForeignPartitions::HandleGivenAway(PartitionId partition, Instant now) {
  if (!MayHaveLines(partition)) return;
  std::erase_if(given_away_, [now](const auto& one) { return one.second + kRemembered < now; });
  given_away_[partition] = now;
}

std::vector<PartitionId> ForeignPartitions::With(const std::vector<PartitionId>& asked) const {
  if (held_.empty() && older_.empty() && taken_.empty()) return asked;
  std::set<PartitionId> all(asked.begin(), asked.end());
  for (const auto* some : {&held_, &older_, &taken_}) all.insert(some->begin(), some->end());
  return {all.begin(), all.end()};
}

ScanGaps ForeignPartitions::GapsAt(Instant now) const {
  ScanGaps gaps{.hints_unknown = !has_looked_, .given_away = {}, .lost = {}};
  for (const auto& [partition, when] : given_away_) {
    if (when + kRemembered >= now) gaps.given_away.push_back({partition, now - when});
  }
  return gaps;
}

}  // namespace carillon
