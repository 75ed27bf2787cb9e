#include "ring/changes/plan_risks.h"

#include <algorithm>
#include <set>

#include "base/contains.h"
#include "ring/placement/preference_list.h"

namespace carillon {
namespace {

using Kind = StagedChange::Kind;

// Which members can be copied from, by index.
std::vector<bool> Sources(const ClusterState& state, const PlanFacts& facts) {
  std::vector<bool> sources(state.members.size(), !facts.alive.has_value());
  if (facts.alive) {
    for (const NodeId& node : *facts.alive) {
      if (const auto index = state.IndexOf(node)) sources[*index] = true;
    }
  }
  for (const StagedChange& change : state.staged) {
    if (change.kind == Kind::kRemove) sources[*state.IndexOf(change.node)] = false;
  }
  return sources;
}

bool IsAlive(const PlanFacts& facts, const NodeId& node) {
  return !facts.alive ||
         std::find(facts.alive->begin(), facts.alive->end(), node) != facts.alive->end();
}

// Of one bucket in one partition.
struct Copies {
  std::size_t have = 0;   // homes that can be copied from
  std::size_t homes = 0;  // that hold the bucket
  std::size_t need = 0;   // so that each acknowledged write is on one of them: n - w + 1
};

Copies CopiesOf(const ReplicaRule& rule, const HomeList& homes, const std::vector<bool>& sources) {
  Copies copies{.homes = std::min<std::size_t>(rule.n_val, homes.size())};
  const std::size_t acks = std::min<std::size_t>(rule.w, copies.homes);
  copies.need = copies.homes - acks + 1;
  for (std::size_t i = 0; i < copies.homes; ++i) {
    if (sources[homes[i]]) ++copies.have;
  }
  return copies;
}

bool ChangesReplicas(const PlannedMove& move, const ReplicaRule& rule) {
  return !NewReplicas(move.from, move.to, rule.n_val).empty() ||
         !NewReplicas(move.to, move.from, rule.n_val).empty();
}

// (bucket, moves without enough sources of it, the first such move)
struct Shortage {
  std::string bucket;
  std::size_t moves = 0;
  Copies copies;
  PartitionId first;
};

std::vector<Shortage> Shortages(const ClusterState& state, const PlanFacts& facts,
                                const ChangePlan& plan) {
  const std::vector<bool> sources = Sources(state, facts);
  std::vector<Shortage> shortages;
  for (const auto& [name, bucket] : state.buckets) {
    Shortage shortage{.bucket = name};
    const BucketRules rules = RulesOf(state, name);
    const ReplicaRule kept_by = rules.before.value_or(rules.now);
    for (const PlannedMove& move : plan.moves) {
      const Copies copies = CopiesOf(kept_by, move.from, sources);
      const bool changes = ChangesReplicas(move, kept_by) || ChangesReplicas(move, rules.now);
      if (!changes || copies.have >= copies.need) continue;
      if (shortage.moves++ == 0) {
        shortage.copies = copies;
        shortage.first = move.partition;
      }
    }
    if (shortage.moves > 0) shortages.push_back(shortage);
  }
  return shortages;
}

std::string TextOf(const Shortage& shortage) {
  return fmt::format(
      "bucket {}: {} of the {} replicas of partition {} are up, and {} are needed ({} partitions "
      "are affected)",
      shortage.bucket, shortage.copies.have, shortage.copies.homes, shortage.first,
      shortage.copies.need, shortage.moves);
}

// How the ring will be, were all well.
void AddDegraded(const ClusterState& state, const ChangePlan& plan,
                 std::vector<std::string>* risks) {
  const FairShares fair = ShareFairly(PlacementMembers(MembersWhenCommitted(state)),
                                      plan.targets.size(), state.MaxReplicas());
  if (fair.replicas < state.MaxReplicas()) {
    risks->push_back(
        fmt::format("only {} nodes can own partitions, so there are at most {} of {} replicas",
                    fair.replicas, fair.replicas, state.MaxReplicas()));
  }
  if (fair.racks < fair.replicas && fair.racks > 1) {
    risks->push_back(
        fmt::format("{} racks for {} replicas: a failed rack takes down more than one replica",
                    fair.racks, fair.replicas));
  }
  if (fair.racks == 1 && fair.replicas > 1) {
    risks->push_back("all nodes are in one rack: if it fails, all replicas are down");
  }
}

// A node without `rack` is in kDefaultRack.
void AddUnnamedRack(const ClusterState& state, std::vector<std::string>* risks) {
  const std::vector<Member> members = MembersWhenCommitted(state);
  std::vector<std::string> joining;
  bool has_named = false;
  for (std::size_t i = 0; i < members.size(); ++i) {
    const bool is_new = state.members[i].role == MemberRole::kJoining;
    const bool stays = members[i].role == MemberRole::kNormal;
    if (members[i].rack != kDefaultRack) {
      has_named = has_named || stays;
    } else if (!is_new) {
      return;
    } else if (stays && state.members[i].rack == kDefaultRack) {
      joining.push_back(members[i].name);
    }
  }
  if (!has_named) return;
  for (const std::string& name : joining) {
    risks->push_back(fmt::format(
        "{0} makes the new rack {1}, as a node without `rack` does; if it shares a rack with "
        "other nodes, run `carillon ring rack {0} RACK`, and plan again",
        name, kDefaultRack));
  }
}

void AddMembers(const ClusterState& state, const PlanFacts& facts, const ChangePlan& plan,
                std::vector<std::string>* risks) {
  const std::vector<bool> sources = Sources(state, facts);
  for (std::size_t i = 0; i < state.members.size(); ++i) {
    const Member& member = state.members[i];
    const auto holds = [i](const HomeList& homes) {
      return std::find(homes.begin(), homes.end(), i) != homes.end();
    };
    const auto gained = std::count_if(plan.moves.begin(), plan.moves.end(),
                                      [&](const PlannedMove& move) { return holds(move.gains); });
    const auto missed = std::count_if(
        plan.moves.begin(), plan.moves.end(),
        [&](const PlannedMove& move) { return holds(move.from) && !move.gains.empty(); });
    if (gained > 0 && !IsAlive(facts, member.node)) {
      risks->push_back(
          fmt::format("{} is not alive: the {} partitions that move to it wait until it runs",
                      member.name, gained));
    }
    const bool leaves =
        std::any_of(state.staged.begin(), state.staged.end(), [&](const StagedChange& change) {
          return change.node == member.node && change.kind == Kind::kLeave;
        });
    if (Contains(plan.given_up, member.node)) {
      risks->push_back(
          fmt::format("{} is not alive: it is removed after the moves, with the data that it holds "
                      "for other nodes",
                      member.name));
    }
    if (leaves && member.weight > 0 && !IsAlive(facts, member.node)) {
      risks->push_back(
          fmt::format("{} is not alive: after the moves it stays in the ring until it runs again, "
                      "or until `carillon ring remove {}`",
                      member.name, member.name));
    }
    if (missed > 0 && !sources[i]) {
      risks->push_back(
          fmt::format("data cannot be copied from {}: {} partitions have one replica fewer until "
                      "they have moved",
                      member.name, missed));
    }
  }
}

// What the disks could not be checked for.
void AddUnknown(const ClusterState& state, const PlanFacts& facts, const ChangePlan& plan,
                std::vector<std::string>* risks) {
  if (!facts.partitions_unknown.empty()) {
    risks->push_back(fmt::format(
        "the size of {} partitions is unknown (for example {}), so the plan counts them as empty",
        facts.partitions_unknown.size(), facts.partitions_unknown.front()));
  }
  for (std::size_t i = 0; i < plan.members.size(); ++i) {
    if (plan.members[i].peak_bytes == 0 || facts.free_bytes.contains(plan.members[i].node))
      continue;
    risks->push_back(fmt::format("{} has not reported its free space: its disks were not checked",
                                 state.members[i].name));
  }
}

}  // namespace

Status CheckSources(const ClusterState& state, const PlanFacts& facts, const ChangePlan& plan) {
  if (facts.accept_loss) return OkStatus();
  const std::vector<Shortage> shortages = Shortages(state, facts, plan);
  if (shortages.empty()) return OkStatus();
  return FailedPrecondition("{}; start the nodes that are down, or give --accept-loss",
                            TextOf(shortages.front()));
}

bool RemovesRunningNode(const ClusterState& state, const PlanFacts& facts) {
  return std::ranges::any_of(state.members, [&](const Member& member) {
    return member.role == MemberRole::kLeaving && member.weight == 0 && IsAlive(facts, member.node);
  });
}

std::vector<std::string> LossyBuckets(const ClusterState& state, const PlanFacts& facts,
                                      const ChangePlan& plan) {
  std::vector<std::string> buckets;
  for (const Shortage& shortage : Shortages(state, facts, plan)) buckets.push_back(shortage.bucket);
  return buckets;
}

std::vector<std::string> RisksOf(const ClusterState& state, const PlanFacts& facts,
                                 const ChangePlan& plan) {
  std::vector<std::string> risks;
  for (const Shortage& shortage : Shortages(state, facts, plan)) {
    risks.push_back("data may be lost: " + TextOf(shortage));
  }
  AddDegraded(state, plan, &risks);
  AddUnnamedRack(state, &risks);
  AddMembers(state, facts, plan, &risks);
  if (plan.copies.moved > 0 && facts.partition_bytes.empty()) {
    risks.push_back("the sizes of the partitions are unknown: disks were not checked");
  } else if (plan.copies.moved > 0 || plan.bytes_moved > 0) {
    AddUnknown(state, facts, plan, &risks);
  }
  return risks;
}

}  // namespace carillon
