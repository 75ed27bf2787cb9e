#include "base/time/duration_text.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

using std::chrono_literals::operator""h;
using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;

TEST(DurationTextTest, AddsUpItsTerms) {
  EXPECT_EQ(ParseDuration("1m30s", 0s), 90s);
  EXPECT_EQ(ParseDuration("1w 2d", 0s), 216h);
  EXPECT_EQ(ParseDuration("30 d", 0s), 720h);
  EXPECT_EQ(ParseDuration("1.1h", 0s), 3960s);
  EXPECT_EQ(ParseDuration("1m.5s20ms", 0s), 60520ms);
  EXPECT_EQ(ParseDuration("99999999999999999999w", 0s), kLongestDuration);
}

TEST(DurationTextTest, APlainNumberHasTheUnitOfItsSetting) {
  EXPECT_EQ(ParseDuration("0.5", 1s), 500ms);
  EXPECT_EQ(ParseDuration("2", 1h), 2h);
  EXPECT_EQ(ParseDuration("2", 0s), std::nullopt);
}

TEST(DurationTextTest, RefusesWhatItUnderstandsOnlyInPart) {
  for (const char* text : {"", "s", ".", "-1s", "+1s", "1h30", "1e3", "inf", "1y", "5min", "1M",
                           "1..5s", " 1s", "1s ", "1 ", "1  s", "1s,2s"}) {
    EXPECT_EQ(ParseDuration(text, 1s), std::nullopt) << text;
  }
}

TEST(DurationTextTest, ASettingTakesOnlyWholeUnits) {
  EXPECT_EQ(*ParseDurationIn("1.5s", *TimeUnitOfKey("lateness_ms")), 1500u);
  EXPECT_EQ(*ParseDurationIn("1w", *TimeUnitOfKey("max_backlog_hours")), 168u);
  EXPECT_EQ(Message(ParseDurationIn("90m", 1h).status()), "'90m' is not a whole number of hours");
  EXPECT_FALSE(ParseDurationIn("99999999999999999999", 1s).ok());
  EXPECT_EQ(TimeUnitOfKey("requests_per_second"), std::nullopt);
}

}  // namespace
}  // namespace carillon
