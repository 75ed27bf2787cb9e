#include "server/shell/node_clock.h"

#include <gtest/gtest.h>

#include "tests/sim/support/simulated_clock.h"

namespace carillon {
namespace {

constexpr std::uint64_t kBegin = 1'700'000'000;
constexpr std::uint64_t kDay = 86'400;

class NodeClockTest : public testing::Test {
 protected:
  std::uint64_t Seconds() const { return WallSeconds(clock_.WallNow()); }

  SimulatedClock machine_{kBegin};
  NodeClock clock_{&machine_};
};

TEST_F(NodeClockTest, IsTheMachinesUntilTheNodeSaysOtherwise) {
  machine_.SetWall(kBegin + 30 * kDay);
  EXPECT_EQ(Seconds(), kBegin + 30 * kDay);
  EXPECT_EQ(clock_.Read().ahead, Duration());
  EXPECT_TRUE(clock_.KnowsTime());
}

TEST_F(NodeClockTest, TakesOffWhatTheNodeSays) {
  clock_.Set({.change = std::chrono::days(2), .holds = true, .knows_time = false});
  EXPECT_EQ(Seconds(), kBegin - 2 * kDay);
  EXPECT_FALSE(clock_.KnowsTime());
  machine_.Advance(100);
  EXPECT_EQ(Seconds(), kBegin - 2 * kDay + 100);
  clock_.Set({.change = -std::chrono::days(2), .holds = true});
  EXPECT_EQ(Seconds(), kBegin + 100);
}

TEST_F(NodeClockTest, GoesOnWhenSomebodySetsTheMachinesClock) {
  clock_.Set({.holds = true});
  machine_.SetWall(kBegin + 30 * kDay);
  EXPECT_EQ(Seconds(), kBegin);
  EXPECT_EQ(clock_.Read().ahead, std::chrono::days(30));
  machine_.Advance(7);
  EXPECT_EQ(Seconds(), kBegin + 7);
  machine_.SetWall(kBegin + 7);
  EXPECT_EQ(Seconds(), kBegin + 7);
  EXPECT_EQ(clock_.Read().ahead, Duration());
}

TEST_F(NodeClockTest, FollowsSmallSteps) {
  clock_.Set({.holds = true});
  machine_.SetWall(kBegin + 200);
  EXPECT_EQ(Seconds(), kBegin + 200);
}

}  // namespace
}  // namespace carillon
