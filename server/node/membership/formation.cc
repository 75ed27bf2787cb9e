#include "server/node/membership/formation.h"

#include <algorithm>

#include "base/text/units.h"
#include "ring/changes/change_plan.h"

namespace carillon {

DirectoryStage StageOf(const std::vector<DirectoryFacts>& directories) {
  const auto any = [&](const auto& test) { return std::ranges::any_of(directories, test); };
  const bool has_identity = any([](const DirectoryFacts& one) { return one.identity.has_value(); });
  if (any([](const DirectoryFacts& one) { return static_cast<bool>(one.state); })) {
    // A node that joins writes its IDENTITY before the state.
    return has_identity ? DirectoryStage::kUsed : DirectoryStage::kFounding;
  }
  const bool is_used = any([](const DirectoryFacts& one) {
    return !one.status.ok() || !one.leftover.empty() ||
           (one.identity && !one.identity->cluster.IsNil());
  });
  return is_used ? DirectoryStage::kUsed : DirectoryStage::kNew;
}

FormationStep NextFormationStep(const Uuid& self, const std::vector<SeedAnswer>& answers) {
  using Step = FormationStep::Kind;
  std::vector<std::size_t> members, silent, repeated;
  std::set<Uuid> processes;
  for (std::size_t i = 0; i < answers.size(); ++i) {
    switch (answers[i].kind) {
      case SeedAnswer::Kind::kSilent:
        silent.push_back(i);
        break;
      case SeedAnswer::Kind::kNoCluster:
        if (!processes.insert(answers[i].process).second) repeated.push_back(i);
        break;
      case SeedAnswer::Kind::kInCluster:
        members.push_back(i);
        break;
    }
  }
  if (!members.empty()) return {.kind = Step::kJoin, .seeds = std::move(members)};
  if (!silent.empty()) return {.kind = Step::kAwaitSeeds, .seeds = std::move(silent)};
  if (!repeated.empty()) return {.kind = Step::kAwaitDistinct, .seeds = std::move(repeated)};
  return {.kind = answers.front().process == self ? Step::kFound : Step::kAwaitFounder};
}

bool IsFormed(const ClusterState& state, std::size_t expected_nodes) {
  // After force-recover, a single survivor must serve.
  if (expected_nodes <= 1 || state.generation > 0) return true;
  if (VotersOf(state).size() == 1) return false;
  // The first plan takes each partition from one replica to all of them in a single move.
  return state.MaxReplicas() == 1 ||
         std::ranges::none_of(state.placement, [](const PartitionHomes& partition) {
           return partition.homes.size() == 1;
         });
}

std::string AwaitedByFormation(const ClusterState& state, std::size_t expected_nodes,
                               const std::set<NodeId>& running) {
  for (const Member& member : state.members) {
    if (running.contains(member.node)) continue;
    return fmt::format(
        "{} to respond at {}; if that lasts, check `advertise` on both nodes, and the firewalls",
        member.name, member.address);
  }
  if (state.members.size() < expected_nodes) {
    return fmt::format("{} to join: their logs say why they have not",
                       Counted(expected_nodes - state.members.size(), "more node"));
  }
  if (state.IsMoving()) return state.paused ? "`carillon ring resume`" : "the first moves to end";
  const Member* const founder = state.FindMember(VotersOf(state).front());
  return fmt::format(
      "{} to commit the first plan; if that lasts, read its log, and check that it has "
      "expected_nodes = {}",
      founder == nullptr ? "the first node" : founder->name, expected_nodes);
}

StatusOr<ClusterState> WithFirstPlan(const ClusterState& state, std::size_t expected_nodes,
                                     const std::set<NodeId>& running, const Uuid& plan_id) {
  if (IsFormed(state, expected_nodes) || VotersOf(state).size() > 1) {
    return FailedPrecondition("the cluster's first ring plan is committed already");
  }
  std::size_t owners = 0;
  for (const Member& member : MembersWhenCommitted(state)) {
    if (member.role != MemberRole::kNormal) continue;
    if (!running.contains(member.node)) return Unavailable("node {} is not running", member.name);
    ++owners;
  }
  if (owners < expected_nodes) {
    return Unavailable("{} of {} nodes have joined", owners, expected_nodes);
  }
  if (state.plan) {
    StatusOr<ClusterState> committed = WithPlanCommitted(state, state.plan->id);
    if (committed.ok()) return committed;  // otherwise a bucket has changed: plan again
  }
  ASSIGN_OR_RETURN(const ChangePlan plan, MakePlan(state, {}));
  return WithPlanSaved(state, plan, plan_id);
}

}  // namespace carillon
