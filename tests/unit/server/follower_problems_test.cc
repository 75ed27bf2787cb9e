#include "server/feed/follower_problems.h"

#include <gtest/gtest.h>

#include "ring/report/problem.h"

namespace carillon {
namespace {

std::string LinesOfFollower(const FollowerStatus& follower) {
  return ProblemLines(ProblemsOfFollowers("n1", {follower}));
}

TEST(FollowerProblemsTest, ALagIsAProblemOnceItLasts) {
  FollowerStatus group{.name = "group orders", .bucket = "shop", .lag_seconds = 7200};
  EXPECT_EQ(LinesOfFollower(group), "");
  group.lagging_for = kFollowerLagsFor;
  EXPECT_EQ(LinesOfFollower(group),
            "warning: group orders, which n1 runs, is 2 h 00 min behind (bucket shop); next: "
            "carillon group show orders\n");
}

TEST(FollowerProblemsTest, AnExportThatStaysBehindByHalfTheTtlIsCritical) {
  const auto lines = [](const FollowerStatus& follower, std::uint64_t ttl) {
    return ProblemLines(ProblemsOfExports("n1", {follower}, [ttl](const auto&) { return ttl; }));
  };
  FollowerStatus group{.name = "group export-1f", .bucket = "shop", .lag_seconds = 7200};
  EXPECT_EQ(lines(group, 14'400), "");
  group.lagging_for = kFollowerLagsFor;
  EXPECT_EQ(lines(group, 14'400),
            "critical: group export-1f, which n1 runs, is 2 h 00 min behind, and misses the events "
            "that reach the ttl of 4h (bucket shop); next: carillon group show export-1f\n");
  EXPECT_EQ(lines(group, 14'402), "");
  EXPECT_EQ(lines(group, 0), "");
  group.name = "group orders";
  EXPECT_EQ(lines(group, 14'400), "");
}

TEST(FollowerProblemsTest, AFailureIsAProblemOnceItLasts) {
  FollowerStatus hook{.name = "hook alarms", .bucket = "shop", .trouble = "HTTP 500"};
  EXPECT_EQ(LinesOfFollower(hook), "");
  hook.failing_for = kFollowerFailsFor;
  EXPECT_EQ(LinesOfFollower(hook),
            "warning: hook alarms, which n1 runs, fails: HTTP 500 (bucket shop); next: carillon "
            "hook status\n");
}

TEST(ReceiverAdviceTest, NamesTheConsumerThatKeepsRenewingOneBatch) {
  BatchLeases leases;
  const Instant later = Instant() + kFollowerWaitsFor;
  ASSERT_TRUE(leases.Take({.number = 2}, "slow", Instant()));
  ASSERT_TRUE(leases.Take({.number = 1}, "quick", later));
  ASSERT_TRUE(leases.Renew({.number = 2}, "slow", later));
  EXPECT_FALSE(leases.Oldest(later + BatchLeases::kLease));
  const BatchLeases::Lease oldest = leases.Oldest(later).value();
  const ClusterProblems advice = AdviceOnReceivers(
      "n1", {{.name = "group a", .waiting_for = later - oldest.since, .consumer = oldest.member},
             {.name = "hook b", .waiting_for = kFollowerWaitsFor / 2},
             {.name = "view c", .waiting_for = kFollowerWaitsFor}});
  ASSERT_EQ(advice.size(), 1u);
  EXPECT_TRUE(advice[0].text.ends_with("for the consumer slow to finish a batch"));
  EXPECT_TRUE(IsClusterWell(advice));
}

}  // namespace
}  // namespace carillon
