#include "server/node/membership/formation.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/ring/ring_builder.h"

namespace carillon {
namespace {

using SeedKind = SeedAnswer::Kind;
using StepKind = FormationStep::Kind;

SeedAnswer NoClusterAt(std::uint8_t process) {
  return {.kind = SeedKind::kNoCluster, .process = TestUuid(process)};
}

TEST(FormationTest, OnlyTheFirstNodeFoundsAndOnlyWhenAllHaveAnswered) {
  const std::vector all = {NoClusterAt(1), NoClusterAt(2), NoClusterAt(3)};
  EXPECT_EQ(NextFormationStep(TestUuid(1), all).kind, StepKind::kFound);
  EXPECT_EQ(NextFormationStep(TestUuid(2), all).kind, StepKind::kAwaitFounder);
  const FormationStep silent = NextFormationStep(TestUuid(1), {NoClusterAt(1), {}, NoClusterAt(3)});
  EXPECT_EQ(silent.kind, StepKind::kAwaitSeeds);
  EXPECT_THAT(silent.seeds, testing::ElementsAre(1));
}

TEST(FormationTest, ANodeThatAnswersAtTwoAddressesCountsOnce) {
  EXPECT_EQ(NextFormationStep(TestUuid(1), {NoClusterAt(1), NoClusterAt(2), NoClusterAt(2)}).kind,
            StepKind::kAwaitDistinct);
}

TEST(FormationTest, OneMemberIsEnoughToJoin) {
  const FormationStep step =
      NextFormationStep(TestUuid(1), {NoClusterAt(1), {}, {.kind = SeedKind::kInCluster}});
  EXPECT_EQ(step.kind, StepKind::kJoin);
  EXPECT_THAT(step.seeds, testing::ElementsAre(2));
}

TEST(FormationTest, DirectoriesWithATraceOfAClusterAreNotNew) {
  const NodeIdentity draft{.cluster = {}, .node = TestUuid(10)};
  const NodeIdentity named{.cluster = TestUuid(1), .node = TestUuid(10)};
  const SharedState state = Share(RingOf(1));
  EXPECT_EQ(StageOf({{}, {.identity = draft}}), DirectoryStage::kNew);
  EXPECT_EQ(StageOf({{}, {.state = state}}), DirectoryStage::kFounding);
  EXPECT_EQ(StageOf({{}, {.identity = named}}), DirectoryStage::kUsed);
  EXPECT_EQ(StageOf({{.identity = draft, .state = state}}), DirectoryStage::kUsed);
  EXPECT_EQ(StageOf({{}, {.status = DataLoss("unreadable")}}), DirectoryStage::kUsed);
}

TEST(FormationTest, TheFirstPlanWaitsUntilAllMembersRunAndIsNotYetTheCopies) {
  const std::set all = {TestNode(10), TestNode(20), TestNode(30)};
  ClusterState state = *WithJoining(RingOf(1), TestMember(20));
  EXPECT_EQ(WithFirstPlan(state, 3, all, TestUuid(9)).status().code(), StatusCode::kUnavailable);
  state = *WithJoining(state, TestMember(30));
  EXPECT_EQ(WithFirstPlan(state, 3, {TestNode(10), TestNode(20)}, TestUuid(9)).status().code(),
            StatusCode::kUnavailable);
  state = *WithFirstPlan(*WithFirstPlan(state, 3, all, TestUuid(9)), 3, all, TestUuid(9));
  EXPECT_TRUE(state.IsMoving());
  EXPECT_FALSE(IsFormed(state, 3));
  EXPECT_EQ(WithFirstPlan(state, 3, all, TestUuid(9)).status().code(),
            StatusCode::kFailedPrecondition);
}

TEST(FormationTest, AClusterStaysFormedWhenTheExpectedSizeGrowsOrOneNodeSurvives) {
  EXPECT_TRUE(IsFormed(RingOf(3), 8));
  EXPECT_TRUE(IsFormed(RingOf(2), 3));
  ClusterState survivor = RingOf(1);
  EXPECT_FALSE(IsFormed(survivor, 3));
  survivor.generation = 1;
  EXPECT_TRUE(IsFormed(survivor, 3));
}

}  // namespace
}  // namespace carillon
