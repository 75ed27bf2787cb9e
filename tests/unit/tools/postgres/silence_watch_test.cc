#include "tools/postgres/rows/silence_watch.h"

#include <gtest/gtest.h>

namespace carillon::postgres {
namespace {

using Action = SilenceWatch::Action;
using Outcome = SilenceWatch::Outcome;

TEST(SilenceWatchTest, ALongQueryStaysAtANodeThatAnswersOrRefusesProbes) {
  SilenceWatch watch(1, 3);
  for (int i = 0; i < 100; ++i) {
    for (int tick = 1; tick < SilenceWatch::kQuietTicks; ++tick) {
      ASSERT_EQ(watch.HandleTick(), Action::kWait);
    }
    ASSERT_EQ(watch.HandleTick(), Action::kProbe);
    ASSERT_EQ(watch.probed(), 1U);
    ASSERT_EQ(watch.HandleProbe(i % 2 == 0 ? Outcome::kAnswered : Outcome::kRefused, true),
              Action::kWait);
  }
}

TEST(SilenceWatchTest, ARequestMovesToTheNextNodeThatAnswers) {
  SilenceWatch watch(1, 3);
  EXPECT_EQ(watch.HandleProbe(Outcome::kTimedOut, true), Action::kProbe);
  EXPECT_EQ(watch.HandleProbe(Outcome::kRefused, true), Action::kProbe);
  EXPECT_EQ(watch.HandleProbe(Outcome::kAnswered, true), Action::kMove);
  EXPECT_EQ(watch.probed(), 0U);
}

TEST(SilenceWatchTest, ARequestThatItsNodeDoesNotRunIsRepeatedEverLater) {
  for (int reconnects = 0; reconnects < 3; ++reconnects) {
    SilenceWatch watch(0, 1, reconnects);
    EXPECT_EQ(watch.HandleProbe(Outcome::kNotRunning, false), Action::kWait);
    EXPECT_EQ(watch.HandleProbe(Outcome::kAnswered, false), Action::kWait);
    for (int i = 1; i < SilenceWatch::kFirstMisses << reconnects; ++i) {
      ASSERT_EQ(watch.HandleProbe(Outcome::kNotRunning, false), Action::kWait);
    }
    EXPECT_EQ(watch.HandleProbe(Outcome::kNotRunning, false), Action::kReconnect);
  }
}

TEST(SilenceWatchTest, NodesThatAreAllSlowGetMoreTime) {
  SilenceWatch watch(0, 2);
  for (int i = 0; i < 100; ++i) {
    ASSERT_EQ(watch.HandleProbe(Outcome::kTimedOut, true), Action::kProbe);
    ASSERT_EQ(watch.HandleProbe(Outcome::kTimedOut, true), Action::kProbe);
    ASSERT_EQ(watch.timeout_ms(), 2 * SilenceWatch::kFirstTimeoutMs);
    ASSERT_EQ(watch.HandleProbe(Outcome::kAnswered, true), Action::kWait);
  }
}

TEST(SilenceWatchTest, ARequestThatCannotMoveFailsAfterAMinute) {
  SilenceWatch watch(0, 3);
  long waited_ms = 0;
  Action action = Action::kProbe;
  while (action == Action::kProbe) {
    ASSERT_EQ(watch.probed(), 0U);
    waited_ms += watch.timeout_ms();
    action = watch.HandleProbe(Outcome::kTimedOut, false);
  }
  EXPECT_EQ(action, Action::kFail);
  EXPECT_EQ(waited_ms, 60'000);
}

}  // namespace
}  // namespace carillon::postgres
