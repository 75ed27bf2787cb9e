#include "tools/load/time_argument.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace carillon {
namespace {

using ::testing::ElementsAre;

constexpr Epoch kNow{1428415043};

TEST(TimeArgumentTest, ReadsTheLastFiveMinutesIfNothingIsSaid) {
  const EpochRange range = ParseRangeArguments("", "", kNow).value();
  EXPECT_EQ(range, (EpochRange{Epoch{kNow.value() - 300}, Epoch{kNow.value() + 1}}));
}

TEST(TimeArgumentTest, RefusesAnEmptyRange) {
  EXPECT_FALSE(ParseRangeArguments("now", "-5m", kNow).ok());
  EXPECT_FALSE(ParseRangeArguments("now", "now", kNow).ok());
}

TEST(TimeArgumentTest, JoinsADashedValueToItsOption) {
  EXPECT_THAT(JoinDashedValues({"read", "--from", "-5m", "--to", "-90s", "-n", "5"}),
              ElementsAre("read", "--from=-5m", "--to=-90s", "-n", "5"));
}

TEST(TimeArgumentTest, LeavesOtherArgumentsAlone) {
  EXPECT_THAT(
      JoinDashedValues({"--from=-5m", "-1h", "put", "-", "--strict", "-x", "--", "--a", "-5m"}),
      ElementsAre("--from=-5m", "-1h", "put", "-", "--strict", "-x", "--", "--a", "-5m"));
}

TEST(TimeArgumentTest, ReadsDurations) {
  EXPECT_EQ(ParseSecondsArgument("--for", "30").value(), 30);
  EXPECT_EQ(ParseSecondsArgument("--for", "0.5").value(), 0.5);
  EXPECT_EQ(ParseSecondsArgument("--for", "5m").value(), 300);
  EXPECT_EQ(ParseSecondsArgument("--every", "1m30s").value(), 90);
  EXPECT_EQ(ParseSecondsArgument("--for", "1w").value(), 604800);
}

TEST(TimeArgumentTest, RefusesDurationsThatAreNone) {
  for (const char* text : {"", "0", "-1", "x", "s", "1e9", "inf", "nan", "400d"}) {
    EXPECT_FALSE(ParseSecondsArgument("--for", text).ok()) << text;
  }
}

}  // namespace
}  // namespace carillon
