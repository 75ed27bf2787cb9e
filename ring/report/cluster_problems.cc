#include "ring/report/cluster_problems.h"

#include <algorithm>
#include <optional>

#include "base/contains.h"
#include "base/model/problem_table.h"
#include "base/text/units.h"
#include "ring/changes/bucket_change.h"
#include "ring/changes/readmission.h"
#include "ring/report/availability.h"
#include "ring/report/member_problems.h"
#include "ring/report/old_copy.h"
#include "ring/report/ring_summary.h"
#include "ring/state/member_index.h"

namespace carillon {
namespace {

constexpr char kShowMembers[] = "carillon ring members";
constexpr char kShowMoves[] = "carillon ring transfers --watch";

// The address of a member that can let a new node in.
const std::string& SeedOf(const ClusterView& view) {
  std::size_t seed = 0;
  while (seed + 1 < view.state->members.size() && !IsWell(view.HealthOf(seed))) ++seed;
  return view.state->members[seed].address;
}

ClusterProblem AwayProblem(const ClusterView& view, std::size_t index) {
  const Member& member = view.state->members[index];
  const MemberHealth& health = view.HealthOf(index);
  ClusterProblem problem{.kind = KnownKind("away"),
                         .node = member.name,
                         .text = fmt::format("{} is {}", member.name, ToString(health.health)),
                         .next = "carillon ring remove " + member.name};
  switch (member.role) {
    case MemberRole::kJoining:
      problem.text += health.latency == Duration::zero()
                          ? ": it was admitted but has never responded; start it or remove it"
                          : " while joining; start it or remove it";
      problem.text += fmt::format(
          "; if it runs, check that it is at {} (`advertise`), and that the firewalls let that "
          "port pass",
          member.address);
      return problem;
    case MemberRole::kLeaving:
      if (OwnsOrWillOwn(*view.state, static_cast<std::uint16_t>(index))) {
        problem.text += ": it is leaving, and its partitions are moving to other nodes";
        problem.next = kShowMoves;
      } else {
        problem.text +=
            ": it is leaving and owns no partitions; start it so that it hands off the data it "
            "holds for other nodes, or remove it";
      }
      return problem;
    case MemberRole::kNormal:
      break;
  }
  if (IsVacant(*view.state, member)) {
    problem.text += ": its place is free for the node that joins under its name";
    problem.next =
        fmt::format("carillond --data DIR --name {} --join {}", member.name, SeedOf(view));
    return problem;
  }
  problem.text += fmt::format(
      ": start it; if its disk is lost, run `carillon ring readmit {0}`; if its machine is lost, "
      "start a new node with --join, then run `carillon ring replace {0} NEW`",
      member.name);
  problem.next = "systemctl start carillond, on its machine";
  return problem;
}

std::optional<ClusterProblem> HealthProblem(const ClusterView& view, std::size_t index) {
  const std::string& name = view.state->members[index].name;
  switch (view.HealthOf(index).health) {
    case Health::kAlive:
      return std::nullopt;
    case Health::kSuspect:
      return ClusterProblem{
          .kind = KnownKind("suspect"),
          .node = name,
          .text = name + " is suspect: it will be marked dead unless it responds soon",
          .next = kShowMembers};
    case Health::kDegraded:
      return ClusterProblem{
          .kind = KnownKind("degraded"),
          .node = name,
          .text = fmt::format(
              "{} is degraded: requests to it fail; read its log, and check that TCP passes to {}",
              name, view.state->members[index].address),
          .next = kShowMembers};
    case Health::kDead:
    case Health::kLeft:
      break;
  }
  return AwayProblem(view, index);
}

std::optional<ClusterProblem> MovesProblem(const ClusterState& state) {
  const MoveCounts moves = MovesOf(state);
  if (moves.all() == 0) return std::nullopt;
  return ClusterProblem{
      .kind = KnownKind("moves"),
      .severity = state.paused ? Severity::kWarning : Severity::kInfo,
      .text = fmt::format("{} {} ({} waiting, {} being copied, {} being compared)", moves.all(),
                          moves.all() == 1 ? "partition moves" : "partitions move", moves.waiting,
                          moves.dual, moves.read_new),
      .next = state.paused ? "carillon ring resume" : kShowMoves};
}

std::optional<ClusterProblem> FewHomesProblem(const ClusterView& view) {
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
  ClusterProblem problem{
      .kind = KnownKind("few_homes"),
      .text = fmt::format("{} {} fewer than {} replicas, some only {}", few,
                          few == 1 ? "partition has" : "partitions have", wanted, fewest),
      .next = "carillon ring rebalance"};
  for (const auto& [name, bucket] : state.buckets) {
    if (bucket.n_val > fewest) problem.buckets.push_back(name);
  }
  const auto owns = [](const Member& member) {
    return member.role == MemberRole::kNormal && member.weight > 0;
  };
  const auto owners =
      static_cast<std::size_t>(std::count_if(state.members.begin(), state.members.end(), owns));
  if (state.IsMoving()) {
    problem.next = kShowMoves;
  } else if (!state.staged.empty()) {
    problem.next = "carillon ring plan";
  } else if (owners < wanted) {
    problem.text += fmt::format("; the ring has {}: lower n_val, or start another node",
                                Counted(owners, "node"));
    problem.next = fmt::format("carillond --data DIR --name NAME --join {}", SeedOf(view));
  }
  return problem;
}

std::optional<ClusterProblem> DuplicateProblem(const ClusterView& view, std::size_t index) {
  const std::optional<Duration>& duplicate = view.HealthOf(index).duplicate;
  const Member& member = view.state->members[index];
  if (!duplicate || IsVacant(*view.state, member)) return std::nullopt;
  const std::string& other = view.HealthOf(index).duplicate_address;
  return ClusterProblem{
      .kind = KnownKind("duplicate"),
      .node = member.name,
      .text = fmt::format("two processes run as {}, last seen {} ago: {}", member.name,
                          FormatSeconds(std::chrono::duration<double>(*duplicate).count()),
                          AdviceOnCopies(member.address, other)),
      .next = kShowMembers};
}

bool IsDeadOrLeft(const MemberHealth& health) {
  return health.health == Health::kDead || health.health == Health::kLeft;
}

// Whether a refused process is the only one of the member.
bool RunsOnOldCopy(const ClusterView& view, std::size_t index) {
  const Member& member = view.state->members[index];
  const MemberHealth& health = view.HealthOf(index);
  return health.duplicate && !IsVacant(*view.state, member) &&
         (IsDeadOrLeft(health) || health.duplicate_address == member.address);
}

ClusterProblem OldCopyProblem(const ClusterView& view, std::size_t index) {
  const ClusterState& state = *view.state;
  std::vector<NodeId> old_copies;
  for (std::size_t i = 0; i < state.members.size(); ++i) {
    if (RunsOnOldCopy(view, i)) old_copies.push_back(state.members[i].node);
  }
  const Member& member = state.members[index];
  OldCopyAdvice advice = AdviceOnOldCopy(state, member, old_copies);
  return {.kind = IsDeadOrLeft(view.HealthOf(index)) ? KnownKind("away") : KnownKind("duplicate"),
          .node = member.name,
          .text = fmt::format("{} runs on an old copy of its data directory, and is refused: {}",
                              member.name, advice.text),
          .next = std::move(advice.command)};
}

std::optional<ClusterProblem> ClosedBucketsProblem(const ClusterState& state) {
  std::vector<std::string> closed;
  for (const auto& [name, bucket] : state.buckets) {
    if (IsClosed(bucket)) closed.push_back(name);
  }
  if (closed.empty()) return std::nullopt;
  std::string next = "carillon bucket remove " + closed.front();
  return ClusterProblem{.kind = KnownKind("bucket_closed"),
                        .buckets = std::move(closed),
                        .text =
                            "a bucket refuses writes, because its removal has begun and is not "
                            "finished",
                        .next = std::move(next)};
}

// Whether `cause` explains why the requests that a node has counted in `counted` fail.
bool Explains(const ClusterProblem& cause, const ClusterProblem& counted) {
  const bool is_of_writes = counted.kind == "writes_fail";
  if (counted.node.empty() || !(is_of_writes || counted.kind == "reads_fail")) return false;
  if (cause.node == counted.node) return cause.stops_node || (is_of_writes && RefusesWrites(cause));
  const bool is_outage =
      cause.kind == counted.kind || (!is_of_writes && cause.kind == "reads_partial");
  const auto is_named = [&](const std::string& bucket) { return Contains(cause.buckets, bucket); };
  return cause.node.empty() && is_outage && std::ranges::all_of(counted.buckets, is_named);
}

}  // namespace

std::string AdviceOnCopies(const std::string& used, const std::string& refused) {
  // After a revert to a snapshot, the process at `used` is the refused one.
  if (refused.empty() || refused == used) {
    return fmt::format(
        "its data directory was copied, or reverted to a snapshot; the cluster expects the node at "
        "{}; the refused process returns 503 on /readyz, with the remedy",
        used);
  }
  return fmt::format(
      "its data directory was copied; the cluster uses the process at {}, so keep that one, and "
      "stop the one at {}",
      used, refused);
}

ClusterProblems ProblemsOfViewer(const ClusterView& view) {
  const std::string viewer = NameOf(*view.state, view.viewer);
  ClusterProblems problems;
  if (!view.refusal.empty()) {
    problems.push_back({.kind = KnownKind("refused"),
                        .node = viewer,
                        .text = fmt::format("{} reports: {}", viewer, view.refusal),
                        .next = kShowMembers,
                        .stops_node = true});
  }
  if (!view.clock.empty()) {
    problems.push_back({.kind = KnownKind("clock"),
                        .node = viewer,
                        .text = fmt::format("{}: {}", viewer, view.clock),
                        .next = "timedatectl set-ntp true, on its machine"});
  }
  return problems;
}

ClusterProblems ProblemsOf(const ClusterView& view, const ClusterProblems& reported) {
  const ClusterState& state = *view.state;
  ClusterProblems problems = ProblemsOfViewer(view);
  // The members do not answer a node that has left, so it cannot tell how they are.
  if (!view.refusal.empty() && state.FindMember(view.viewer) == nullptr) return problems;
  const auto add = [&](std::optional<ClusterProblem> problem) {
    if (problem && !Contains(problems, *problem)) problems.push_back(*std::move(problem));
  };
  for (const std::size_t i : ByName(state)) {
    // A refused process at the member's address has given its own advice.
    const auto is_refusal = [&](const ClusterProblem& problem) {
      return problem.kind == "refused" && problem.node == state.members[i].name;
    };
    if (view.HealthOf(i).duplicate && std::ranges::any_of(reported, is_refusal)) continue;
    if (RunsOnOldCopy(view, i)) {
      add(OldCopyProblem(view, i));
      continue;
    }
    add(DuplicateProblem(view, i));
    add(HealthProblem(view, i));
  }
  for (const ClusterProblem& problem : reported) add(problem);
  for (ClusterProblem& problem : AvailabilityProblems(view, reported)) add(std::move(problem));
  add(MovesProblem(state));
  add(FewHomesProblem(view));
  add(ClosedBucketsProblem(state));
  if (!view.frozen.empty()) {
    add(ClusterProblem{.kind = KnownKind("frozen"),
                       .text = "the ring cannot change: " + view.frozen,
                       .next = "carillon help force-recover"});
  }
  for (ClusterProblem& problem : ProblemsOfAddresses(state)) add(std::move(problem));
  std::erase_if(problems, [causes = problems](const ClusterProblem& counted) {
    return std::ranges::any_of(causes, [&](const auto& cause) { return Explains(cause, counted); });
  });
  std::ranges::stable_sort(problems, std::greater(), &ClusterProblem::severity);
  return problems;
}

}  // namespace carillon
