#include "ring/changes/staged_order.h"

#include "base/model/chunk_key.h"
#include "base/text/units.h"
#include "ring/changes/change_plan.h"
#include "ring/changes/staging.h"
#include "ring/changes/unfinished_join.h"
#include "ring/report/ring_summary.h"

namespace carillon {
namespace {

constexpr StagedChange::Kind kKinds[] = {
    StagedChange::Kind::kJoin,   StagedChange::Kind::kLeave,    StagedChange::Kind::kReplace,
    StagedChange::Kind::kRemove, StagedChange::Kind::kWeight,   StagedChange::Kind::kRack,
    StagedChange::Kind::kSplit,  StagedChange::Kind::kRebalance};

// How many words stand behind that of a change.
std::size_t WordsOf(StagedChange::Kind kind) {
  using Kind = StagedChange::Kind;
  switch (kind) {
    case Kind::kSplit:
    case Kind::kRebalance:
      return 0;
    case Kind::kJoin:
    case Kind::kLeave:
    case Kind::kRemove:
      return 1;
    case Kind::kReplace:
    case Kind::kWeight:
    case Kind::kRack:
      break;
  }
  return 2;
}

}  // namespace

std::string Describe(const ClusterState& state, const StagedChange& change) {
  using Kind = StagedChange::Kind;
  std::string text(ToString(change.kind));
  switch (change.kind) {
    case Kind::kSplit:
    case Kind::kRebalance:
      return text;
    case Kind::kReplace:
      return fmt::format("{} {} {}", text, NameOf(state, change.node), NameOf(state, change.other));
    case Kind::kWeight:
      return fmt::format("{} {} {}", text, NameOf(state, change.node), change.weight);
    case Kind::kRack:
      return fmt::format("{} {} {}", text, NameOf(state, change.node), change.rack);
    case Kind::kJoin:
    case Kind::kLeave:
    case Kind::kRemove:
      break;
  }
  return fmt::format("{} {}", text, NameOf(state, change.node));
}

StatusOr<StagedChange::Kind> ParseChangeKind(std::string_view word) {
  for (const StagedChange::Kind kind : kKinds) {
    if (word == ToString(kind)) return kind;
  }
  return InvalidArgument("unknown ring change '{}'", word);
}

StatusOr<StagedChange> ParseChange(const ClusterState& state, std::string_view verb,
                                   const std::vector<std::string>& words) {
  using Kind = StagedChange::Kind;
  StagedChange change;
  ASSIGN_OR_RETURN(change.kind, ParseChangeKind(verb));
  if (words.size() != WordsOf(change.kind)) {
    return InvalidArgument("the ring change {} takes {}, not {}", verb,
                           Counted(WordsOf(change.kind), "word"), words.size());
  }
  if (words.empty()) return change;
  ASSIGN_OR_RETURN(change.node, FindMemberNamed(state, words.front()));
  if (change.kind == Kind::kReplace) {
    ASSIGN_OR_RETURN(change.other, FindMemberNamed(state, words.back()));
  } else if (change.kind == Kind::kWeight) {
    ASSIGN_OR_RETURN(const std::uint64_t weight, ParseDecimal("weight", words.back(), kMaxWeight));
    change.weight = static_cast<std::uint32_t>(weight);
  } else if (change.kind == Kind::kRack) {
    change.rack = words.back();
  }
  return change;
}

std::set<NodeId> DeadMembersOf(const ClusterView& view) {
  std::set<NodeId> dead;
  for (const MemberHealth& member : view.health) {
    const bool is_away = member.health == Health::kDead || member.health == Health::kLeft;
    if (is_away) dead.insert(member.node);
  }
  return dead;
}

StatusOr<ClusterState> WithOrder(const ClusterState& state, const StagedChange& change,
                                 const std::set<NodeId>& dead) {
  if (change.kind == StagedChange::Kind::kReplace && dead.contains(change.node)) {
    return WithDeadReplaced(state, change);
  }
  if (change.kind == StagedChange::Kind::kRemove) return WithRemoved(state, change.node);
  return WithStaged(state, change);
}

StatusOr<ClusterState> WithPlanNamed(const ClusterState& state, const std::string& plan_id) {
  if (!plan_id.empty()) {
    ASSIGN_OR_RETURN(const Uuid plan, ParseUuid(plan_id));
    return WithPlanCommitted(state, plan);
  }
  if (!state.plan) return Aborted("there is no saved plan: create a plan first");
  return WithPlanCommitted(state, state.plan->id);
}

}  // namespace carillon
