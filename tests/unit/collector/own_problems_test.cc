#include "collector/own_problems.h"

#include <gmock/gmock.h>

namespace carillon {
namespace {

class BacklogProblemTest : public testing::Test {
 protected:
  // Lets seconds pass, in each of which the backlog changes by `change`. Returns in how many of
  // them there was a problem.
  int Pass(int seconds, int change) {
    int raised = 0;
    for (int i = 0; i < seconds; ++i) {
      spool_.overdue = static_cast<std::uint64_t>(
          std::max<std::int64_t>(static_cast<std::int64_t>(spool_.overdue) + change, 0));
      problem_.Sample({.spool = spool_, .unheard = unheard_, .over_quota_bytes = unread_},
                      now_ += std::chrono::seconds(1));
      if (!problem_.Current().empty()) ++raised;
    }
    return raised;
  }
  std::string Text() const { return ProblemLines(problem_.Current()); }

  PipelineStats spool_;
  Duration unheard_{0};
  std::uint64_t unread_ = 0;
  Instant now_{std::chrono::seconds(1000)};
  BacklogProblem problem_;
};

TEST_F(BacklogProblemTest, IdlenessAndShortStallsAreNone) {
  EXPECT_EQ(Pass(100, 0), 0);
  for (int stall = 0; stall < 3; ++stall) EXPECT_EQ(Pass(25, 1) + Pass(2, -100), 0);
}

TEST_F(BacklogProblemTest, ABacklogThatDoesNotMoveNamesTheLastFailure) {
  spool_.overdue = 1;
  spool_.recent_failure = DeadlineExceeded("no answer");
  EXPECT_EQ(Pass(40, 0), 10);
  EXPECT_THAT(Text(), testing::AllOf(testing::HasSubstr("no answer"), testing::HasSubstr("MTU")));
  EXPECT_EQ(Pass(1, -1), 0);
}

TEST_F(BacklogProblemTest, UnevenGrowthIsOneProblemThatEndsWhenTheBacklogShrinks) {
  Pass(40, 3);
  for (int round = 0; round < 10; ++round) EXPECT_EQ(Pass(4, 3) + Pass(4, -2), 8);
  EXPECT_THAT(Text(), testing::HasSubstr("more slowly than they arrive"));
  Pass(15, -2);
  EXPECT_EQ(Pass(40, -2), 0);
  EXPECT_GT(spool_.overdue, 0U);
}

TEST_F(BacklogProblemTest, ABurstThatDrainsSlowlyIsNone) {
  EXPECT_EQ(Pass(10, 1000) + Pass(600, -1), 0);
}

TEST_F(BacklogProblemTest, TheEndOfAnOutageRaisesNoAlarm) {
  unheard_ = BacklogProblem::kCutOffAfter;
  EXPECT_EQ(Pass(300, 1), 0);
  unheard_ = Duration(0);
  EXPECT_EQ(Pass(5, 1) + Pass(200, -1), 0);
}

TEST_F(BacklogProblemTest, NorDoesAPauseOfTheProcess) {
  Pass(5, 1);
  now_ += std::chrono::minutes(5);
  EXPECT_EQ(Pass(5, 1), 0);
}

TEST_F(BacklogProblemTest, RefusedChunksStayAdvice) {
  spool_.refusal = NotFound("no bucket");
  EXPECT_EQ(Pass(100, 1), 0);
}

TEST_F(BacklogProblemTest, FilesThatAQuotaHoldsBackAreOne) {
  unread_ = 5000;
  Pass(31, 0);
  EXPECT_THAT(Text(), testing::HasSubstr("raise the tenant's quota"));
  unread_ = 0;
  EXPECT_EQ(Pass(1, 0), 0);
}

TEST_F(BacklogProblemTest, ARefusedTenantIsNamedAtOnce) {
  spool_.crowding = {{.name = "noisy", .held = {.bytes = 5000}}};
  EXPECT_EQ(Pass(1, 0), 1);
  EXPECT_THAT(Text(), testing::HasSubstr("the tenant that fills it: noisy ("));
  spool_.crowding.resize(7, spool_.crowding.front());
  Pass(1, 0);
  EXPECT_THAT(Text(), testing::HasSubstr("and 2 more"));
  spool_.crowding.clear();
  EXPECT_EQ(Pass(1, 0), 0);
}

}  // namespace
}  // namespace carillon
