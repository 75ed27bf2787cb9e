#include "feed/alerts/lateness.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

TEST(LatenessTest, ABacklogIsNotUsual) {
  Arrivals arrivals;
  arrivals["web"].assign(5, {.events = 100, .delay = 5});
  arrivals["web"][1] = {.events = 1e6, .delay = 800};
  EXPECT_EQ(LateSecondsOf(arrivals, "web"), 5U);
  arrivals["web"].assign(1, {.events = 1e6, .delay = 800, .longest_span = 120});
  EXPECT_EQ(LateSecondsOf(arrivals, "web"), 180U);
}

TEST(LatenessTest, AllEventsWaitOnlyForALargeSeries) {
  Arrivals arrivals;
  arrivals["web"].assign(5, {.events = 100, .delay = 1});
  arrivals["jobs"].assign(5, {.events = 5, .delay = 120});
  EXPECT_EQ(LateSecondsOf(arrivals, std::nullopt), 1U);
  arrivals["jobs"].assign(5, {.events = 50, .delay = 120});
  EXPECT_EQ(LateSecondsOf(arrivals, std::nullopt), 120U);
}

TEST(LatenessTest, AWrongClockStaysWithinTheLimits) {
  Arrivals arrivals;
  arrivals["ahead"].assign(5, {.events = 1, .delay = -200});
  arrivals["behind"].assign(5, {.events = 1, .delay = 1e300});
  EXPECT_EQ(LateSecondsOf(arrivals, "ahead"), 0U);
  EXPECT_EQ(LateSecondsOf(arrivals, "behind"), kMaxLateSeconds);
  EXPECT_EQ(LateSecondsOf(arrivals, "unknown"), 0U);
}

}  // namespace
}  // namespace carillon
