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
  EXPECT_FALSE(clock_.SettledNow());
  machine_.Advance(600);
  EXPECT_TRUE(clock_.SettledNow());
}

TEST_F(NodeClockTest, TakesOffWhatTheNodeSays) {
  clock_.Set({.change = std::chrono::days(2), .holds = true, .knows_time = false});
  EXPECT_EQ(Seconds(), kBegin - 2 * kDay);
  EXPECT_FALSE(clock_.SettledNow());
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

TEST_F(NodeClockTest, SettlesTenMinutesAfterTheStartOrAJump) {
  const auto after = [&](std::uint64_t seconds) {
    machine_.Advance(seconds);
    return clock_.SettledNow().has_value();
  };
  EXPECT_FALSE(after(599));
  EXPECT_TRUE(after(1));
  machine_.SetWall(machine_.wall_seconds() + 59);
  EXPECT_TRUE(after(1)) << "it is slewed";
  machine_.SetWall(machine_.wall_seconds() + 86'400);
  EXPECT_FALSE(after(1));
  EXPECT_TRUE(after(600));
  machine_.SetWall(machine_.wall_seconds() - 86'400);
  EXPECT_FALSE(after(1));
  clock_.Set({.change = {}, .holds = false, .knows_time = false});
  EXPECT_FALSE(after(600)) << "no other node agrees";
}

TEST_F(NodeClockTest, FollowsSmallSteps) {
  clock_.Set({.holds = true});
  machine_.SetWall(kBegin + 200);
  EXPECT_EQ(Seconds(), kBegin + 200);
}

}  // namespace
}  // namespace carillon
