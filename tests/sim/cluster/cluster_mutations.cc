// The names of the rules that a scenario can break.
#include "base/check.h"
#include "tests/sim/cluster/cluster_scenario.h"

namespace carillon {
namespace {

struct NamedMutation {
  std::string_view name;
  bool NodeMutations::*rule;
};
constexpr NamedMutation kMutations[] = {
    {"no_fence", &NodeMutations::no_fence},
    {"snapshot_before_fence", &NodeMutations::snapshot_before_fence},
    {"ack_after_fence", &NodeMutations::ack_after_fence},
    {"one_source", &NodeMutations::one_source},
    {"drop_hint_early", &NodeMutations::drop_hint_early},
    {"dual_acks_old_only", &NodeMutations::dual_acks_old_only},
    {"settles_at_once", &NodeMutations::settles_at_once},
    {"reads_by_new_rule", &NodeMutations::reads_by_new_rule},
    {"settles_unpulled", &NodeMutations::settles_unpulled},
    {"not_found_believed", &NodeMutations::not_found_believed},
    {"commit_repairs_nothing", &NodeMutations::commit_repairs_nothing},
    {"reads_believe_bytes", &NodeMutations::reads_believe_bytes},
    {"marks_after_scan", &NodeMutations::marks_after_scan},
    {"seals_with_chunks", &NodeMutations::seals_with_chunks},
    {"marks_ignore_arrivals", &NodeMutations::marks_ignore_arrivals},
    {"news_skip_a_change", &NodeMutations::news_skip_a_change},
    {"leaves_are_final", &NodeMutations::leaves_are_final},
    {"hints_not_asked", &NodeMutations::hints_not_asked},
    {"losses_ignored", &NodeMutations::losses_ignored},
    {"removes_lines_only", &NodeMutations::removes_lines_only},
    {"removals_stay_open", &NodeMutations::removals_stay_open},
    {"pulls_no_removals", &NodeMutations::pulls_no_removals},
    {"taken_by_one", &NodeMutations::taken_by_one},
    {"new_homes_not_told", &NodeMutations::new_homes_not_told},
    {"sync_overrides_votes", &NodeMutations::sync_overrides_votes},
    {"own_clock_believed", &NodeMutations::own_clock_believed},
    {"stand_ins_from_any_rack", &NodeMutations::stand_ins_from_any_rack},
    {"says_handed_off_at_once", &NodeMutations::says_handed_off_at_once},
    {"drops_surplus_early", &NodeMutations::drops_surplus_early},
    {"surplus_misses_removals", &NodeMutations::surplus_misses_removals},
    {"pulls_every_bucket", &NodeMutations::pulls_every_bucket},
};
struct NamedFeedMutation {
  std::string_view name;
  bool FeedMutations::*rule;
};
constexpr NamedFeedMutation kFeedMutations[] = {
    {"ignores_late", &FeedMutations::ignores_late},
    {"checkpoints_early", &FeedMutations::checkpoints_early},
    {"trusts_views", &FeedMutations::trusts_views},
    {"skips_remainders", &FeedMutations::skips_remainders},
};
struct NamedDeletionMutation {
  std::string_view name;
  bool DeletionMutations::*rule;
};
constexpr NamedDeletionMutation kDeletionMutations[] = {
    {"leaves_successors", &DeletionMutations::leaves_successors},
    {"keeps_predecessor", &DeletionMutations::keeps_predecessor},
    {"trusts_rival", &DeletionMutations::trusts_rival},
};
struct NamedStartMutation {
  std::string_view name;
  bool StartMutations::*rule;
};
constexpr NamedStartMutation kStartMutations[] = {
    {"founds_over_identity", &StartMutations::founds_over_identity},
    {"asks_unnamed", &StartMutations::asks_unnamed},
    {"names_before_state", &StartMutations::names_before_state},
    {"forgets_votes", &StartMutations::forgets_votes},
};
constexpr std::string_view kCountsSharedRacks = "counts_shared_racks";
constexpr std::string_view kIgnoresNewRacks = "ignores_new_racks";
constexpr std::string_view kRenumbersRemoved = "renumbers_removed";
constexpr std::string_view kCountsUnheard = "counts_unheard";
constexpr std::string_view kAckBeforeWrite = "ack_before_write";
constexpr std::string_view kDropUnchecked = "drop_unchecked";
constexpr std::string_view kIgnoresLongerTtl = "ignores_longer_ttl";

}  // namespace

ClusterMutations ClusterMutationsOf(std::string_view name) {
  ClusterMutations mutations;
  if (name.empty()) return mutations;
  for (const NamedMutation& mutation : kMutations) {
    if (mutation.name == name) mutations.node.*mutation.rule = true;
  }
  for (const NamedStartMutation& mutation : kStartMutations) {
    if (mutation.name == name) mutations.start.*mutation.rule = true;
  }
  for (const NamedFeedMutation& mutation : kFeedMutations) {
    if (mutation.name == name) mutations.feed.*mutation.rule = true;
  }
  for (const NamedDeletionMutation& mutation : kDeletionMutations) {
    if (mutation.name == name) mutations.deletion.*mutation.rule = true;
  }
  mutations.racks.counts_shared_racks = name == kCountsSharedRacks;
  mutations.racks.ignores_new_racks = name == kIgnoresNewRacks;
  mutations.renumbers_removed = name == kRenumbersRemoved;
  mutations.counts_unheard = name == kCountsUnheard;
  mutations.ack_before_write = name == kAckBeforeWrite;
  mutations.drop_unchecked = name == kDropUnchecked;
  mutations.ignores_longer_ttl = name == kIgnoresLongerTtl;
  CHECK(mutations != ClusterMutations{});
  return mutations;
}

std::vector<std::string_view> ClusterMutationNames() {
  std::vector<std::string_view> names;
  for (const NamedMutation& mutation : kMutations) names.push_back(mutation.name);
  for (const auto& one : kFeedMutations) names.push_back(one.name);
  for (const auto& one : kDeletionMutations) names.push_back(one.name);
  names.push_back(kCountsSharedRacks);
  names.push_back(kIgnoresNewRacks);
  names.push_back(kRenumbersRemoved);
  names.push_back(kAckBeforeWrite);
  names.push_back(kDropUnchecked);
  names.push_back(kIgnoresLongerTtl);
  return names;
}

}  // namespace carillon
