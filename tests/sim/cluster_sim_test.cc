#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "base/status.h"
#include "tests/effort.h"
#include "tests/sim/cluster/cluster_scenario.h"
#include "tests/sim/scenario/scenario.h"

namespace carillon {
namespace {

SimResult RunSeed(std::string_view scenario, std::uint64_t seed, std::string mutation = "") {
  const Scenario* found = FindScenario(scenario);
  EXPECT_NE(found, nullptr);
  return found->run(seed, {.mutation = std::move(mutation)});
}

void ExpectClean(std::string_view scenario, std::uint64_t seeds) {
  for (std::uint64_t seed = 1; seed <= Scaled(seeds); ++seed) {
    const SimResult result = RunSeed(scenario, seed);
    ASSERT_TRUE(result.violations.empty())
        << result.violations.front() << "\ncarillon-sim --scenario " << scenario << " --first-seed "
        << seed << " --seeds 1";
  }
}

// One seed of a LargeClusterSimTest takes more than 5 s in the quick build, so the first tier of
// tests leaves those out.
TEST(ClusterSimTest, LosesNothingWhateverHappens) {
  ExpectClean("cluster", 50);
}

TEST(ClusterSimTest, LosesNothingWhileHomesAreAway) {
  ExpectClean("cluster-hints", 35);
}

TEST(ClusterSimTest, StoresEachBlobOnceWhateverItsLoggerRepeats) {
  ExpectClean("loggers", 24);
}

TEST(ClusterSimTest, LosesAndDoublesNothingOfABatchThatFailsInPart) {
  ExpectClean("cluster-backfill", 15);
}

TEST(LargeClusterSimTest, CallsNoSecondCompleteThatIsNotWhole) {
  ExpectClean("cluster-seals", 15);
}

TEST(LargeClusterSimTest, MissesNothingInAListAfterANodeLostItsLog) {
  ExpectClean("cluster-losses", 15);
}

TEST(LargeClusterSimTest, HidesAndRemovesNothingWhileClocksAreOffByWeeks) {
  ExpectClean("cluster-clocks", 4);
}

TEST(ClusterSimTest, LosesNothingWhileTheRingChanges) {
  ExpectClean("cluster-moves", 15);
}

TEST(ClusterSimTest, SucceedsInTimeWhileOneNodeIsAway) {
  ExpectClean("cluster-one-away", 35);
}

TEST(LargeClusterSimTest, ServesAndLosesNothingWhileDisksHang) {
  ExpectClean("cluster-hangs", 8);
}

TEST(LargeClusterSimTest, MissesNothingInAListWhileRacksFailAndChange) {
  ExpectClean("cluster-racks", 12);
}

TEST(LargeClusterSimTest, CountsRacksOnlyWhenEachCommitIsOnTwo) {
  ExpectClean("cluster-rack-changes", 8);
}

TEST(LargeClusterSimTest, MissesNothingInAListWhenARackIsCutOffDuringAChange) {
  ExpectClean("cluster-rack-script", 8);
}

TEST(ClusterSimTest, WritesAndListsAllWhileARackIsDown) {
  ExpectClean("cluster-rack-away", 5);
}

TEST(ClusterSimTest, KeepsAQuorumOfHomesWhileTheRingChangesAndAllIsLate) {
  ExpectClean("cluster-fences", 15);
}

TEST(LargeClusterSimTest, KeepsAQuorumOfHomesWhileAllHomesChangeAndNewsIsLate) {
  ExpectClean("cluster-shuffles", 4);
}

TEST(LargeClusterSimTest, KeepsAQuorumOfItsOwnHomesForEachBucketWhileHomesChange) {
  ExpectClean("cluster-sizes", 3);
}

TEST(ClusterSimTest, AcknowledgesNoWriteThatHomesTakeAsTheyGo) {
  ExpectClean("cluster-fence-script", 10);
}

TEST(LargeClusterSimTest, ListsAllThatIsCommittedWhileRulesOfBucketsChange) {
  ExpectClean("cluster-rules", 8);
}

TEST(ClusterSimTest, KeepsEachBucketOnExactlyItsReplicas) {
  ExpectClean("cluster-replicas", 20);
}

TEST(ClusterSimTest, LosesNothingWhileTwoAreCutOff) {
  ExpectClean("cluster-two-away", 16);
}

TEST(ClusterSimTest, GivesAnIdToOneOwnerWhateverHappens) {
  ExpectClean("cluster-claims", 5);
}

TEST(LargeClusterSimTest, GivesAnIdToOneOwnerWhileAllHomesChange) {
  ExpectClean("cluster-claim-shuffles", 3);
}

TEST(ClusterSimTest, GivesTheCommittedBytesThoughTwoWriteUnderOneKey) {
  ExpectClean("cluster-rivals", 30);
}

TEST(ClusterSimTest, WhatIsRemovedStaysSoAndNothingElseGoes) {
  ExpectClean("cluster-removals", 16);
}

TEST(ClusterSimTest, WhatExpiresLeavesEveryNodeAndNothingElseGoes) {
  ExpectClean("cluster-expiry", 8);
}

TEST(ClusterSimTest, ALongerTtlKeepsChunksAndRemovals) {
  ExpectClean("cluster-ttls", 8);
}

TEST(ClusterSimTest, TheStoreAndEveryFollowerHaveWhatTheLedgerSays) {
  ExpectClean("cluster-feed", 40);
}

TEST(ClusterSimTest, AHookOnAllNodesCountsEveryChunkOnce) {
  ExpectClean("cluster-hook", 8);
}

TEST(LargeClusterSimTest, EveryJobEndsThoughItsNodeCrashes) {
  ExpectClean("cluster-jobs", 8);
}

TEST(ClusterSimTest, AReplicaGetsEveryEventOnceAndIsNeverCompleteTooEarly) {
  ExpectClean("replication", 10);
}

TEST(LargeClusterSimTest, ARestoreGivesWhatTheBackupHadAtItsTime) {
  ExpectClean("backup", 10);
}

TEST(LargeClusterSimTest, NoDeletionExportOrCopyTakesExpiryForLoss) {
  ExpectClean("retention", 6);
}

struct BrokenRule {
  std::string_view scenario;
  const char* mutation;
};
class BrokenRuleTest : public testing::TestWithParam<BrokenRule> {};

// Each of these rules is needed: a scenario notices without it at about every second seed
// (`reads_by_new_rule` and those of cluster-rack-script: every fourth to sixteenth), so that so
// many are enough whatever else changes.
TEST_P(BrokenRuleTest, IsNoticed) {
  constexpr std::uint64_t kSeeds = 60;
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    if (!RunSeed(GetParam().scenario, seed, GetParam().mutation).violations.empty()) return;
  }
  FAIL() << "carillon-sim --scenario " << GetParam().scenario << " --mutation "
         << GetParam().mutation;
}

INSTANTIATE_TEST_SUITE_P(
    ClusterSim, BrokenRuleTest,
    testing::Values(
        BrokenRule{"cluster-seals", "marks_ignore_arrivals"},
        BrokenRule{"cluster-seals", "news_skip_a_change"},
        BrokenRule{"cluster-seals", "leaves_are_final"},
        BrokenRule{"cluster-two-away", "not_found_believed"},
        BrokenRule{"cluster-two-away", "ack_before_write"},
        BrokenRule{"cluster-two-away", "drop_hint_early"},
        BrokenRule{"cluster-two-away", "drop_unchecked"},
        BrokenRule{"cluster-shuffles", "no_fence"},
        BrokenRule{"cluster-shuffles", "dual_acks_old_only"},
        BrokenRule{"cluster-sizes", "one_source"},
        BrokenRule{"cluster-fence-script", "snapshot_before_fence"},
        BrokenRule{"cluster-fence-script", "ack_after_fence"},
        BrokenRule{"cluster-rules", "settles_at_once"},
        BrokenRule{"cluster-rules", "reads_by_new_rule"},
        BrokenRule{"cluster-rules", "settles_unpulled"}, BrokenRule{"loggers", "puts_at_once"},
        BrokenRule{"cluster-replicas", "drops_surplus_early"},
        BrokenRule{"cluster-replicas", "surplus_misses_removals"},
        BrokenRule{"cluster-replicas", "pulls_every_bucket"},
        BrokenRule{"cluster-rivals", "commit_repairs_nothing"},
        BrokenRule{"cluster-rivals", "reads_believe_bytes"},
        BrokenRule{"cluster-removals", "removes_lines_only"},
        BrokenRule{"cluster-removals", "pulls_no_removals"},
        BrokenRule{"cluster-removals", "removals_stay_open"},
        BrokenRule{"cluster-ttls", "ignores_longer_ttl"},
        BrokenRule{"cluster-feed", "leaves_successors"},
        BrokenRule{"cluster-feed", "keeps_predecessor"}, BrokenRule{"cluster-feed", "trusts_rival"},
        BrokenRule{"cluster-feed", "renumbers_removed"}, BrokenRule{"cluster-feed", "ignores_late"},
        BrokenRule{"cluster-feed", "checkpoints_early"}, BrokenRule{"cluster-feed", "trusts_views"},
        BrokenRule{"cluster-feed", "skips_remainders"}, BrokenRule{"replication", "hides_removals"},
        BrokenRule{"replication", "marks_early"}, BrokenRule{"replication", "hides_late"},
        BrokenRule{"replication", "ids_differ"}, BrokenRule{"replication", "hides_writers"},
        BrokenRule{"replication", "hides_paths"}, BrokenRule{"replication", "hides_deletions"},
        BrokenRule{"replication", "hides_bucket_removal"}, BrokenRule{"backup", "ids_agree"},
        BrokenRule{"backup", "hides_replications"}, BrokenRule{"backup", "hides_backups"},
        BrokenRule{"backup", "forgets_own_cluster"},
        BrokenRule{"retention", "takes_expiry_for_loss"}, BrokenRule{"retention", "trusts_lists"},
        BrokenRule{"cluster-seals", "marks_after_scan"},
        BrokenRule{"cluster-two-away", "hints_not_asked"},
        BrokenRule{"cluster-racks", "stand_ins_from_any_rack"},
        BrokenRule{"cluster-rack-script", "counts_shared_racks"},
        BrokenRule{"cluster-rack-script", "says_handed_off_at_once"},
        BrokenRule{"cluster-rack-script", "settles_at_once"},
        BrokenRule{"cluster-rack-script", "ignores_new_racks"},
        BrokenRule{"cluster-losses", "losses_ignored"},
        BrokenRule{"cluster-clocks", "own_clock_believed"},
        BrokenRule{"cluster-claims", "taken_by_one"},
        BrokenRule{"cluster-claims", "sync_overrides_votes"},
        BrokenRule{"cluster-claim-shuffles", "new_homes_not_told"}),
    [](const auto& one) {
      std::string name = fmt::format("{}_in_{}", one.param.mutation, one.param.scenario);
      std::ranges::replace(name, '-', '_');
      return name;
    });

TEST(LargeClusterSimTest, RunsTheSameForTheSameSeed) {
  for (const std::string_view scenario :
       {"cluster", "cluster-moves", "cluster-feed", "cluster-jobs"}) {
    EXPECT_EQ(RunSeed(scenario, 5).trace_hash, RunSeed(scenario, 5).trace_hash);
  }
  EXPECT_NE(RunSeed("cluster", 5).trace_hash, RunSeed("cluster", 6).trace_hash);
}

}  // namespace
}  // namespace carillon
