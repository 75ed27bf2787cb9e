#include "ring/ring_warnings.h"

#include <algorithm>
#include <optional>

#include "base/units.h"
#include "ring/member_index.h"
#include "ring/ring_summary.h"

namespace carillon {
namespace {

using WarningKind = RingWarning::Kind;

constexpr char kShowMembers[] = "carillon ring members";
constexpr char kShowMoves[] = "carillon ring transfers --watch";

RingWarning AwayWarning(const ClusterView& view, std::size_t index) {
  const Member& member = view.state->members[index];
  const MemberHealth& health = view.HealthOf(index);
  RingWarning warning{.kind = WarningKind::kAway,
                      .text = fmt::format("{} is {}", member.name, ToString(health.health)),
                      .next = "carillon ring remove " + member.name};
  switch (member.role) {
    case MemberRole::kJoining:
      warning.text += health.latency == Duration::zero()
                          ? ": it was admitted but has never responded; start it or remove it"
                          : " while joining; start it or remove it";
      return warning;
    case MemberRole::kLeaving:
      if (OwnsOrWillOwn(*view.state, static_cast<std::uint16_t>(index))) {
        warning.text += ": it is leaving, and its partitions are moving to other nodes";
        warning.next = kShowMoves;
      } else {
        warning.text +=
            ": it is leaving and owns no partitions; start it so that it hands off the data it "
            "holds for other nodes, or remove it";
      }
      return warning;
    case MemberRole::kNormal:
      break;
  }
  warning.text += fmt::format(
      ": start it; if it is permanently lost, start a new node with --join, then run `carillon "
      "ring replace {} NEW`",
      member.name);
  warning.next = "systemctl start carillond, on its machine";
  return warning;
}

std::optional<RingWarning> HealthWarning(const ClusterView& view, std::size_t index) {
  const std::string& name = view.state->members[index].name;
  switch (view.HealthOf(index).health) {
    case Health::kAlive:
      return std::nullopt;
    case Health::kSuspect:
      return RingWarning{
          .kind = WarningKind::kSuspect,
          .text = name + " is suspect: it will be marked dead unless it responds soon",
          .next = kShowMembers};
    case Health::kDegraded:
      return RingWarning{.kind = WarningKind::kDegraded,
                         .text = name + " is degraded: it is alive, but requests to it fail",
                         .next = kShowMembers};
    case Health::kDead:
    case Health::kLeft:
      break;
  }
  return AwayWarning(view, index);
}

std::optional<RingWarning> MovesWarning(const ClusterState& state) {
  const MoveCounts moves = MovesOf(state);
  if (moves.all() == 0) return std::nullopt;
  return RingWarning{.kind = WarningKind::kMoves,
                     .text = fmt::format("{} {} ({} wait, {} dual, {} read-new)", moves.all(),
                                         moves.all() == 1 ? "partition moves" : "partitions move",
                                         moves.waiting, moves.dual, moves.read_new),
                     .next = state.paused ? "carillon ring resume" : kShowMoves};
}

std::optional<RingWarning> FewHomesWarning(const ClusterView& view) {
  const ClusterState& state = *view.state;
  const std::size_t wanted = state.MaxReplicas();
  std::size_t few = 0;
  std::size_t fewest = wanted;
  for (const PartitionHomes& partition : state.placement) {
    if (partition.homes.size() >= wanted) continue;
    ++few;
    fewest = std::min(fewest, partition.homes.size());
  }
  if (few == 0 || state.members.size() == 1) return std::nullopt;
  RingWarning warning{
      .kind = WarningKind::kFewHomes,
      .text = fmt::format("{} {} fewer homes than the {} a bucket wants, down to {}", few,
                          few == 1 ? "partition has" : "partitions have", wanted, fewest),
      .next = "carillon ring rebalance"};
  const auto owns = [](const Member& member) {
    return member.role == MemberRole::kNormal && member.weight > 0;
  };
  const auto owners =
      static_cast<std::size_t>(std::count_if(state.members.begin(), state.members.end(), owns));
  if (state.IsMoving()) {
    warning.next = kShowMoves;
  } else if (!state.staged.empty()) {
    warning.next = "carillon ring plan";
  } else if (owners < wanted) {
    warning.text += fmt::format("; the ring has {}: lower n_val, or start another node",
                                Counted(owners, "node"));
    std::size_t seed = 0;  // a member that can let it in
    while (seed + 1 < state.members.size() && !IsWell(view.HealthOf(seed))) ++seed;
    warning.next =
        fmt::format("carillond --data DIR --name NAME --join {}", state.members[seed].address);
  }
  return warning;
}

}  // namespace

std::string_view ToString(RingWarning::Kind kind) {
  switch (kind) {
    case WarningKind::kRefused:
      return "refused";
    case WarningKind::kClock:
      return "clock";
    case WarningKind::kDuplicate:
      return "duplicate";
    case WarningKind::kSuspect:
      return "suspect";
    case WarningKind::kDegraded:
      return "degraded";
    case WarningKind::kAway:
      return "away";
    case WarningKind::kMoves:
      return "moves";
    case WarningKind::kFewHomes:
      return "few_homes";
    case WarningKind::kFrozen:
      return "frozen";
  }
  return "";
}

std::vector<RingWarning> WarningsOf(const ClusterView& view) {
  const ClusterState& state = *view.state;
  std::vector<RingWarning> warnings;
  const auto add = [&](std::optional<RingWarning> warning) {
    if (warning) warnings.push_back(*std::move(warning));
  };
  const std::string viewer = NameOf(state, view.viewer);
  if (!view.refusal.empty()) {
    add(RingWarning{.kind = WarningKind::kRefused,
                    .text = fmt::format("{} reports: {}", viewer, view.refusal),
                    .next = kShowMembers});
  }
  if (!view.clock.empty()) {
    add(RingWarning{.kind = WarningKind::kClock,
                    .text = fmt::format("{}: {}", viewer, view.clock),
                    .next = "timedatectl set-ntp true, on its machine"});
  }
  for (std::size_t i = 0; i < state.members.size(); ++i) {
    if (const auto& duplicate = view.HealthOf(i).duplicate) {
      const double seconds = std::chrono::duration<double>(*duplicate).count();
      add(RingWarning{.kind = WarningKind::kDuplicate,
                      .text = fmt::format("two processes run as {}, last seen {} ago: find and "
                                          "destroy the copy of its data directory",
                                          state.members[i].name, FormatSeconds(seconds)),
                      .next = kShowMembers});
    }
    add(HealthWarning(view, i));
  }
  add(MovesWarning(state));
  add(FewHomesWarning(view));
  if (!view.frozen.empty()) {
    add(RingWarning{.kind = WarningKind::kFrozen,
                    .text = "the ring cannot change: " + view.frozen,
                    .next = "carillon help force-recover"});
  }
  return warnings;
}

}  // namespace carillon
