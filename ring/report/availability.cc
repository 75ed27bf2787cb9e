#include "ring/report/availability.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "base/contains.h"
#include "base/model/problem_table.h"
#include "ring/changes/bucket_change.h"
#include "ring/placement/list_coverage.h"
#include "ring/placement/preference_list.h"
#include "ring/report/member_problems.h"
#include "ring/report/ring_summary.h"

namespace carillon {
namespace {

// Both by member.
struct Abilities {
  std::vector<bool> reads;
  std::vector<bool> writes;
};

Abilities AbilitiesOf(const ClusterView& view, const ClusterProblems& reported) {
  Abilities able;
  for (std::size_t i = 0; i < view.state->members.size(); ++i) {
    const Health health = view.HealthOf(i).health;
    const bool is_up = health == Health::kAlive || health == Health::kSuspect;
    const bool refuses = std::ranges::any_of(reported, [&](const ClusterProblem& problem) {
      return problem.node == view.state->members[i].name && RefusesWrites(problem);
    });
    able.reads.push_back(is_up);
    able.writes.push_back(is_up && !refuses);
  }
  return able;
}

std::size_t CountAble(const std::vector<MemberIndex>& members, const std::vector<bool>& able) {
  return static_cast<std::size_t>(
      std::ranges::count_if(members, [&](MemberIndex member) { return able[member]; }));
}

// Numbers of partitions.
struct Outage {
  std::size_t unwritable = 0;
  std::size_t unreadable = 0;
  // Enough replicas respond, but the nodes that are down may hold a commit.
  std::size_t partial = 0;
};

// By member: what a list hears when the members that are `up` answer.
std::vector<Presence> PresenceOfAll(const ClusterState& state, const std::vector<bool>& up) {
  std::vector<Presence> presence;
  for (std::size_t i = 0; i < state.members.size(); ++i) {
    presence.push_back(PresenceOf(state.members[i], up[i], /*has_answered=*/up[i]));
  }
  return presence;
}

// By member: whether it, or a fallback in its place, can store a commit of the partition.
std::vector<bool> WritersOf(const ClusterState& state, std::size_t p, const BucketRules& rules,
                            const Abilities& able) {
  const std::vector<MemberIndex> homes = WriteSetsOf(state.placement[p], rules.MostHomes()).members;
  StandIns stand_ins(state, state.placement[p], rules);
  std::vector<bool> writers = able.writes;
  std::vector<MemberIndex> used = homes;
  for (const MemberIndex home : homes) {
    if (writers[home]) continue;
    const auto may_stand_in = [&](MemberIndex member) {
      return able.writes[member] && state.members[member].role == MemberRole::kNormal &&
             stand_ins.Take(state, home, member);
    };
    for (const MemberIndex member :
         FallbacksOf(state, PartitionId(static_cast<std::uint16_t>(p)), used, 1, may_stand_in)) {
      used.push_back(member);
      writers[home] = true;
    }
  }
  return writers;
}

Outage OutageOf(const ClusterView& view, const BucketRules& rules, const Abilities& able) {
  const ClusterState& state = *view.state;
  const std::vector<Coverage> coverage =
      CoverageOfPartitions(state, rules, view.removed_racks, PresenceOfAll(state, able.reads));
  Outage outage;
  for (std::size_t p = 0; p < state.placement.size(); ++p) {
    const std::vector<bool> writers = WritersOf(state, p, rules, able);
    const auto lacks_writers = [&](const Quorum& quorum) {
      return CountAble(quorum.homes, writers) < quorum.wanted;
    };
    if (std::ranges::any_of(WriteQuorumsOf(state.placement[p], rules), lacks_writers)) {
      ++outage.unwritable;
    }
    if (coverage[p] == Coverage::kTooFewHomes) ++outage.unreadable;
    if (coverage[p] == Coverage::kPartial) ++outage.partial;
  }
  return outage;
}

// "node2, node3", of the members that own partitions or may stand in.
std::string NamesOfUnable(const ClusterState& state, const std::vector<bool>& able) {
  std::vector<std::string_view> names;
  for (const std::size_t i : ByName(state)) {
    const Member& member = state.members[i];
    if (!able[i] && member.role != MemberRole::kJoining) names.push_back(member.name);
  }
  return fmt::format("{}", fmt::join(names, ", "));
}

std::string WhyPartial(const ClusterView& view, const Abilities& able) {
  const std::vector<Presence> presence = PresenceOfAll(*view.state, able.reads);
  std::vector<bool> is_not_silent;
  for (const Presence one : presence) is_not_silent.push_back(one != Presence::kSilent);
  const bool has_removed = !view.removed_racks.empty() || Contains(presence, Presence::kGone);
  return fmt::format(
      "lists and queries are partial: {} may hold commits that no other node has{}; start them",
      NamesOfUnable(*view.state, is_not_silent), has_removed ? " since a node was removed" : "");
}

void AddOutages(const ClusterView& view, const Abilities& able, ClusterProblems* problems) {
  const ClusterState& state = *view.state;
  std::map<std::pair<ReplicaRule, ReplicaRule>, Outage> by_rules;
  std::vector<std::string> unwritable;
  std::vector<std::string> unreadable;
  std::vector<std::string> partial;
  Outage worst;
  for (const auto& [name, bucket] : state.buckets) {
    if (IsClosed(bucket)) continue;
    const BucketRules rules = RulesOf(state, name);
    const ReplicaRule before = rules.before.value_or(rules.now);
    const auto [known, is_new] = by_rules.try_emplace({rules.now, before});
    if (is_new) known->second = OutageOf(view, rules, able);
    const Outage& outage = known->second;
    if (outage.unwritable > 0) unwritable.push_back(name);
    if (outage.unreadable > 0) unreadable.push_back(name);
    if (outage.unreadable == 0 && outage.partial > 0) partial.push_back(name);
    worst.unwritable = std::max(worst.unwritable, outage.unwritable);
    worst.unreadable = std::max(worst.unreadable, outage.unreadable);
  }
  if (!unwritable.empty()) {
    problems->push_back(
        {.kind = KnownKind("writes_fail"),
         .buckets = std::move(unwritable),
         .text =
             fmt::format("writes fail in {} of {} partitions: without {}, fewer than w nodes "
                         "can store them",
                         worst.unwritable, state.partitions(), NamesOfUnable(state, able.writes)),
         .next = "carillon top"});
  }
  if (!unreadable.empty()) {
    problems->push_back(
        {.kind = KnownKind("reads_fail"),
         .buckets = std::move(unreadable),
         .text =
             fmt::format("reads fail or are partial in {} of {} partitions: without {}, too "
                         "few replicas respond",
                         worst.unreadable, state.partitions(), NamesOfUnable(state, able.reads)),
         .next = "carillon ring members"});
  }
  if (!partial.empty()) {
    problems->push_back({.kind = KnownKind("reads_partial"),
                         .buckets = std::move(partial),
                         .text = WhyPartial(view, able),
                         .next = "carillon ring members"});
  }
}

// Of the `buckets`, which have `count` replicas; no names stand for all buckets.
void AddReplicasDown(const ClusterState& state, const Abilities& able, std::uint32_t count,
                     std::vector<std::string> buckets, ClusterProblems* problems) {
  std::size_t partitions = 0;
  std::size_t fewest = 0;
  std::size_t of = 0;
  for (const PartitionHomes& partition : state.placement) {
    const std::vector<MemberIndex> replicas = WriteSetsOf(partition, count).homes;
    const std::size_t up = CountAble(replicas, able.reads);
    if (up == replicas.size()) continue;
    if (partitions > 0 && up > fewest) continue;
    partitions = up == fewest ? partitions + 1 : 1;
    fewest = up;
    of = replicas.size();
  }
  if (partitions == 0) return;
  problems->push_back(
      {.kind = KnownKind("replicas_down"),
       .buckets = std::move(buckets),
       .text = fmt::format("{} {} down to {} of {} replicas: stop no other node", partitions,
                           partitions == 1 ? "partition is" : "partitions are", fewest, of),
       .next = "carillon ring members"});
}

void AddReplicasDown(const ClusterState& state, const Abilities& able, ClusterProblems* problems) {
  std::map<std::uint32_t, std::vector<std::string>> by_count;
  for (const auto& [name, bucket] : state.buckets) {
    // The further replicas of a higher n_val count only once they have the data.
    const BucketRules rules = RulesOf(state, name);
    const std::uint32_t count = rules.before.value_or(rules.now).n_val;
    by_count[count < state.placement.front().homes.size() ? count : kMaxReplicas].push_back(name);
  }
  for (auto& [count, buckets] : by_count) {
    if (by_count.size() == 1) buckets.clear();
    AddReplicasDown(state, able, count, std::move(buckets), problems);
  }
}

void AddLostMajority(const ClusterView& view, const Abilities& able, ClusterProblems* problems) {
  const auto responds = [&](const NodeId& voter) {
    const auto index = view.state->IndexOf(voter);
    return index && able.reads[*index];
  };
  const auto present = static_cast<std::size_t>(std::ranges::count_if(view.voters, responds));
  if (view.voters.empty() || 2 * present > view.voters.size()) return;
  problems->push_back(
      {.kind = KnownKind("no_majority"),
       .text = fmt::format("no majority: {} of {} voters respond, so the ring, buckets, and users "
                           "cannot change; start the others",
                           present, view.voters.size()),
       .next = "carillon help force-recover"});
}

// Whether the lists of every bucket are complete while any one of the `racks` is down.
bool ListsSurvive(const ClusterView& view, const std::set<std::string_view>& racks) {
  const ClusterState& state = *view.state;
  std::map<std::pair<ReplicaRule, std::optional<ReplicaRule>>, BucketRules> distinct_rules;
  for (const auto& [name, bucket] : state.buckets) {
    const BucketRules rules = RulesOf(state, name);
    distinct_rules.try_emplace({rules.now, rules.before}, rules);
  }
  for (const std::string_view rack : racks) {
    std::vector<bool> up;
    for (const Member& member : state.members) up.push_back(member.rack != rack);
    const std::vector<Presence> presence = PresenceOfAll(state, up);
    for (const auto& [key, rules] : distinct_rules) {
      const auto coverage = CoverageOfPartitions(state, rules, view.removed_racks, presence);
      if (std::ranges::min(coverage) != Coverage::kComplete) return false;
    }
  }
  return true;
}

// What buckets that are set up for the loss of a rack survive now. `down` has at most one rack.
std::string SurvivalText(const ClusterView& view, const std::set<std::string_view>& down) {
  std::set<std::string_view> racks = down;
  if (down.empty()) {
    for (const Member& member : view.state->members) racks.insert(member.rack);
  }
  if (ListsSurvive(view, racks)) {
    return down.empty()
               ? "racks: reads and writes survive the loss of a rack\n"
               : fmt::format("racks: reads and writes continue while only nodes of {} are down\n",
                             *down.begin());
  }
  if (view.state->settling) {
    return "racks: the loss of a rack makes lists partial until the buckets have settled\n";
  }
  if (view.removed_racks.empty()) return {};
  return "racks: the loss of a rack makes lists partial for three minutes after a node's removal\n";
}

}  // namespace

ClusterProblems AvailabilityProblems(const ClusterView& view, const ClusterProblems& reported) {
  const Abilities able = AbilitiesOf(view, reported);
  ClusterProblems problems;
  if (!Contains(able.writes, false)) return problems;
  AddOutages(view, able, &problems);
  AddLostMajority(view, able, &problems);
  AddReplicasDown(*view.state, able, &problems);
  return problems;
}

std::string RackText(const ClusterView& view) {
  const ClusterState& state = *view.state;
  const Abilities able = AbilitiesOf(view, {});
  std::set<std::string_view> down;
  for (std::size_t i = 0; i < state.members.size(); ++i) {
    if (!able.reads[i]) down.insert(state.members[i].rack);
  }
  if (state.racks.since.value() == 0 || down.size() > 1) return {};
  std::vector<std::string_view> names;
  for (const NodeId& node : state.racks.waiting) {
    if (const Member* member = state.FindMember(node)) names.push_back(member->name);
  }
  if (!names.empty()) {
    std::ranges::sort(names);
    return fmt::format("racks: the loss of a rack makes lists partial until {} {} handed off\n",
                       fmt::join(names, ", "), names.size() == 1 ? "has" : "have");
  }
  for (const auto& [name, bucket] : state.buckets) {
    const std::uint32_t w = bucket.AcksWanted();
    const std::size_t replicas =
        std::min<std::size_t>(bucket.n_val, state.placement.front().homes.size());
    if (!bucket.rack_quorum || w < 2 || w >= replicas) names.push_back(name);
  }
  if (names.empty()) return SurvivalText(view, down);
  return fmt::format(
      "racks: the loss of a rack affects {}; a bucket survives it with --rack-quorum on and a w "
      "from 2 to n_val - 1\n",
      fmt::join(names, ", "));
}

}  // namespace carillon
