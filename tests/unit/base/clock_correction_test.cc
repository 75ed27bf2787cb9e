#include "base/time/clock_correction.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

// All errors are seconds ahead of the true time.
struct CorrectedMachine {
  static WallTime At(std::int64_t second) {
    return WallTime(std::chrono::seconds(1'800'000'000 + second));
  }
  ClockCorrection::Local local() const {
    return {.now = Instant(std::chrono::seconds(passed)), .wall = At(passed + error)};
  }
  void Hear(std::int64_t node_error, bool is_settled, std::size_t source = 0, int delay = 0) {
    const Instant asked = local().now;
    const ClusterTime time{.wall = At(passed + node_error), .is_settled = is_settled};
    passed += delay;
    correction.Hear(source, time, asked, local());
  }
  std::int64_t UsedError() const {
    return (correction.TimeAt(local()) - At(passed)) / std::chrono::seconds(1);
  }
  std::string Advice() const {
    const std::optional<ClockError> found = correction.ErrorAt(local());
    return found ? ToString(*found) : "";
  }

  std::int64_t error = 0;
  std::int64_t passed = 0;
  ClockCorrection correction{UnsettledTime::kIgnore};
};

TEST(ClockCorrectionTest, UsesTheClustersTimeOnceItHasSettledAndThroughAnOutage) {
  CorrectedMachine machine{.error = 7200};
  machine.Hear(0, false);
  EXPECT_EQ(machine.UsedError(), 7200);
  EXPECT_EQ(
      machine.Advice(),
      "clock is 2 h 00 min ahead of the cluster's time, which is not used until it has settled");
  machine.Hear(0, true);
  machine.passed += 86'400;
  EXPECT_EQ(machine.UsedError(), 0);
  EXPECT_TRUE(machine.Advice().ends_with("is used instead"));
  EXPECT_FALSE(machine.correction.ClusterTimeAt(machine.local()));
  machine.error = 0;
  EXPECT_EQ(machine.UsedError(), 0);
  EXPECT_EQ(machine.Advice(), "");
}

TEST(ClockCorrectionTest, KeepsARightClockBesideAWrongNodeAndSlowAnswers) {
  CorrectedMachine machine;
  machine.Hear(0, true, 0, 9);
  machine.Hear(200, true, 1);
  machine.Hear(900, true, 0, 11);
  EXPECT_EQ(machine.UsedError(), 0);
  EXPECT_EQ(machine.Advice(), "");
}

TEST(ClockCorrectionTest, IgnoresAJumpUntilANodeConfirmsItOrNoneAnswers) {
  CorrectedMachine machine;
  machine.Hear(0, true);
  machine.error = 900;
  EXPECT_EQ(machine.UsedError(), 0);
  machine.passed += 31;
  EXPECT_EQ(machine.UsedError(), 900);
  machine.Hear(0, true);
  EXPECT_EQ(machine.UsedError(), 0);
  machine.Hear(900, false);
  EXPECT_EQ(machine.UsedError(), 900);
}

TEST(ClockCorrectionTest, DoesNotAlternateAtTheTolerance) {
  CorrectedMachine machine;
  for (const auto& [error, used] : {std::pair(5, 5), {6, 0}, {5, 0}, {3, 0}, {2, 2}, {4, 4}}) {
    machine.error = error;
    machine.Hear(0, true);
    EXPECT_EQ(machine.UsedError(), used) << error;
  }
}

TEST(ClockCorrectionTest, ACopyUsesAnUnsettledTimeOnlyIfItIsEarlier) {
  CorrectedMachine machine{.correction = ClockCorrection(UnsettledTime::kUseIfEarlier)};
  machine.Hear(900, false);
  EXPECT_EQ(machine.UsedError(), 0);
  machine.Hear(-900, false);
  EXPECT_EQ(machine.UsedError(), -900);
}

TEST(ClockCorrectionTest, AMessageMayHaveNoTime) {
  EXPECT_FALSE(ClusterTime::OfMs(0, true));
  EXPECT_FALSE(ClusterTime::OfMs(UINT64_MAX, true));
  EXPECT_EQ(ClusterTime::OfMs(1234, true)->ms(), 1234U);
}

}  // namespace
}  // namespace carillon
