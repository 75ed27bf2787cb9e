#include "ring/report/ring_summary.h"

#include <algorithm>

namespace carillon {
namespace {

// Compares runs of digits as numbers.
bool ComesBefore(std::string_view a, std::string_view b) {
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  const auto run = [&](std::string_view text) {
    return static_cast<std::size_t>(std::find_if_not(text.begin(), text.end(), is_digit) -
                                    text.begin());
  };
  while (!a.empty() && !b.empty()) {
    const std::size_t a_run = run(a);
    const std::size_t b_run = run(b);
    if (a_run != b_run && a_run > 0 && b_run > 0) return a_run < b_run;
    if (a.front() != b.front()) return a.front() < b.front();
    a.remove_prefix(1);
    b.remove_prefix(1);
  }
  return a.size() < b.size();
}

}  // namespace

bool IsVoter(const ClusterView& view, const NodeId& node) {
  return std::find(view.voters.begin(), view.voters.end(), node) != view.voters.end();
}

Leaving LeavingOf(const ClusterView& view) {
  Leaving leaving;
  for (std::size_t i = 0; i < view.state->members.size(); ++i) {
    const Member& member = view.state->members[i];
    if (member.role != MemberRole::kLeaving) continue;
    const Health health = view.HealthOf(i).health;
    const bool is_dead = health == Health::kDead || health == Health::kLeft;
    (is_dead && !IsGoneForGood(member) ? leaving.dead : leaving.busy).push_back(member.name);
  }
  return leaving;
}

std::vector<std::size_t> ByName(const ClusterState& state) {
  std::vector<std::size_t> order(state.members.size());
  for (std::size_t i = 0; i < order.size(); ++i) order[i] = i;
  std::stable_sort(order.begin(), order.end(), [&](std::size_t a, std::size_t b) {
    return ComesBefore(state.members[a].name, state.members[b].name);
  });
  return order;
}

std::vector<MemberShare> SharesOf(const ClusterState& state) {
  std::vector<MemberShare> shares(state.members.size());
  for (const PartitionHomes& partition : state.placement) {
    ++shares[partition.homes.front()].primaries;
    for (const std::uint16_t home : partition.homes) ++shares[home].copies;
  }
  return shares;
}

MoveCounts MovesOf(const ClusterState& state) {
  MoveCounts moves;
  for (const PartitionHomes& partition : state.placement) {
    switch (partition.phase) {
      case Phase::kStable:
        if (!partition.target.empty()) ++moves.waiting;
        break;
      case Phase::kDual:
        ++moves.dual;
        break;
      case Phase::kReadNew:
        ++moves.read_new;
        break;
    }
  }
  return moves;
}

std::string NameOf(const ClusterState& state, const NodeId& node) {
  const Member* member = state.FindMember(node);
  return member != nullptr ? member->name : ToString(node.value());
}

std::optional<double> SecondsLeft(std::uint64_t done, std::uint64_t total, double seconds) {
  if (done == 0 || seconds <= 0) return std::nullopt;
  if (done >= total) return 0;
  return seconds * static_cast<double>(total - done) / static_cast<double>(done);
}

}  // namespace carillon
