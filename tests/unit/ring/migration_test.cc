#include "ring/changes/migration.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "ring/changes/bucket_change.h"
#include "ring/consensus/force_recover.h"
#include "ring/placement/bucket_replicas.h"
#include "ring/state/bucket_ttl.h"
#include "ring/state/early_removal.h"
#include "tests/unit/ring/ring_builder.h"

namespace carillon {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

ClusterState OldRingOf(std::size_t members, RingLevel level) {
  return OfRelease(level, RingOf(members));
}

// The migrated state as another node gets it.
ClusterState MigratedAndSent(const ClusterState& state, std::uint64_t now_seconds = 60) {
  const ClusterState stored = DecodeClusterState(EncodeClusterState(state)).value();
  const ClusterState next = Migrated(stored, now_seconds).value();
  EXPECT_EQ(ValidateStep(stored, next), OkStatus());
  EXPECT_EQ(DecodeClusterState(EncodeClusterState(next)).value(), next);
  return next;
}

TEST(MigrationTest, EveryEarlierLevelIsRaisedInOneStepAndOnlyOnce) {
  for (RingLevel level = kLevel1; level <= kLevel9; ++level) {
    const ClusterState before = OldRingOf(3, level);
    EXPECT_TRUE(AwaitsMigration(before));
    const ClusterState after = MigratedAndSent(before);
    EXPECT_EQ(after.level, kLevel10);
    EXPECT_EQ(after.seals_stamped_since, after.version);
    EXPECT_FALSE(AwaitsMigration(after));
    EXPECT_EQ(after.buckets, before.buckets);
    EXPECT_EQ(after.placement, before.placement);
    EXPECT_THAT(NoticesOfKeptCopies(before, after), IsEmpty());
    EXPECT_EQ(Migrated(after, 70).status().code(), StatusCode::kFailedPrecondition);
  }
}

TEST(MigrationTest, NoNodeStopsBeingAReplicaOfWhatItHolds) {
  Random random(1);
  const auto n_val = [&] { return static_cast<std::uint32_t>(1 + random.Below(kMaxReplicas)); };
  for (int round = 0; round < 300; ++round) {
    ClusterState before = RingOf(1 + random.Below(6));
    for (const char* name : {"a", "b", "dictionaries"}) {
      const std::uint32_t n = n_val();
      before.buckets[name] = {.n_val = n, .w = static_cast<std::uint32_t>(random.Below(n + 1))};
    }
    if (random.Below(2) == 0 && Planned(before).plan) before = Committed(before);
    if (random.Below(2) == 0) {
      before = *WithBucketChanged(before, "a", {.n_val = n_val(), .w = 0}, 0);
    }
    before.level = static_cast<RingLevel>(kLevel1 + random.Below(kLevel7));
    ClusterState after = MigratedAndSent(before);
    after.settling.reset();
    for (const auto& [name, bucket] : after.buckets) {
      EXPECT_GE(ReplicaCountOf(after, name), MostHomesOfAnyPartition(before)) << name;
      EXPECT_EQ(bucket.w, before.buckets.at(name).w) << name;
    }
    EXPECT_GE(after.buckets.at("dictionaries").n_val, MostReplicasOfEvents(after));
  }
}

TEST(MigrationTest, TheNoticeNamesTheCommandThatDropsTheCopies) {
  ClusterState before = OldRingOf(3, kLevel7);
  before.buckets["one"] = {.n_val = 1};
  const ClusterState after = MigratedAndSent(before);
  EXPECT_EQ(after.buckets.at("one").n_val, 3U);
  EXPECT_THAT(NoticesOfKeptCopies(before, after),
              ElementsAre(HasSubstr("`carillon bucket set one --n-val 1`")));
  const ClusterState lowered = *WithBucketChanged(after, "one", {.n_val = 1}, 70);
  EXPECT_THAT(NoticesOfKeptCopies(before, lowered), IsEmpty());
}

TEST(MigrationTest, ABucketThatHasDroppedItsSurplusKeepsItsNVal) {
  ClusterState before = OldRingOf(3, kLevel8);
  before.buckets["one"] = {.n_val = 1};
  EXPECT_EQ(MigratedAndSent(before).buckets, before.buckets);
}

TEST(MigrationTest, RunningExtensionsOfATtlBecomePermanent) {
  ClusterState before = OldRingOf(3, kLevel5);
  before.buckets["events"].ttl_seconds = 200;
  before.ttl_changes["events"] = {{30, 0, true}, {50, 200, true}};
  const ClusterState after = MigratedAndSent(before, 60);
  EXPECT_EQ(after.ttl_changes, (TtlChanges{{"events", {{30, 0}, {50, 200}}}}));
  EXPECT_EQ(EdgesOf(after, "rollups", 80).whole, Epoch(60));
  EXPECT_EQ(MigratedAndSent(before, 100'000).ttl_changes,
            (TtlChanges{{"events", {{30, 0, true}, {50, 200}}}}));
}

TEST(MigrationTest, BringsBackNothingThatHasExpired) {
  constexpr std::uint64_t kEnd = 2000 + 86'400;  // of the extension that was a mistake
  ClusterState before = OldRingOf(3, kLevel5);
  before.buckets["events"].ttl_seconds = 100;
  before.ttl_changes["events"] = {{1050, 0, true}, {2000, 100, true}};
  for (const std::uint64_t now : {kEnd - 1, kEnd}) {
    const TtlChanges changes = MigratedAndSent(before, now).ttl_changes;
    EXPECT_EQ(ExtendedExpiry(changes, "events", Epoch(1000), 1100), now == kEnd ? now : 0);
  }
}

TEST(MigrationTest, AnEdgeOfEarlyRemovalOutlastsARepair) {
  ClusterState before = OldRingOf(3, kLevel8);
  const NodeId node = before.members[0].node;
  before.removal_edges["events"][node] = Epoch(40);
  const ClusterState repaired = WithoutRemovalEdges(MigratedAndSent(before), node).value();
  EXPECT_EQ(RemovalEdgeOf(repaired, "events"), Epoch(40));
}

// Nodes of 0.9.0 have recorded whose edge it is.
TEST(MigrationTest, ARepairStillEndsAnEdgeOfEarlyRemovalThatNamesItsNode) {
  ClusterState before = OldRingOf(3, kLevel9);
  before.removal_edges["events"][before.members[0].node] = Epoch(40);
  EXPECT_EQ(MigratedAndSent(before).removal_edges, before.removal_edges);
}

TEST(MigrationTest, ARecoveryByForceMigratesAndRecordsItsLosses) {
  for (RingLevel level = kLevel1; level <= kLevel9; ++level) {
    const ClusterState before = OldRingOf(3, level);
    const ClusterState after = ForceRecover(before, {TestNode(10)}, TestUuid(5), 60).value().state;
    EXPECT_FALSE(AwaitsMigration(after));
    EXPECT_EQ(after.previous, HashOf(before));
    EXPECT_EQ(after.seals_stamped_since, after.version);
    EXPECT_EQ(after.losses.size(), before.buckets.size());
  }
}

TEST(MigrationTest, WaitsForAMajorityAndForEveryRunningNode) {
  const auto obstacle = [](const std::vector<MemberHealth>& members) {
    return std::string(Message(CheckMayMigrate(OldRingOf(3, kLevel4), members)));
  };
  const MemberHealth upgraded{.level = kLevel10};
  const MemberHealth dead{.health = Health::kDead, .level = kLevel4};
  EXPECT_EQ(obstacle({upgraded, upgraded, upgraded}), "");
  EXPECT_EQ(obstacle({upgraded, upgraded, dead}), "");
  EXPECT_THAT(obstacle({upgraded, dead, {.health = Health::kLeft}}), HasSubstr("start n20, n30"));
  EXPECT_THAT(obstacle({upgraded, upgraded, {.level = kLevel9}}), HasSubstr("n30 runs 0.9; stop"));
  EXPECT_THAT(obstacle({upgraded, upgraded, {.health = Health::kSuspect}}),
              HasSubstr("no answer from n30"));
}

}  // namespace
}  // namespace carillon
