#include "base/time/moment.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

constexpr std::uint64_t kNow = 1'428'415'043;  // 2015-04-07 13:57:23
constexpr std::uint64_t kMidnight = kNow - kNow % 86'400;

std::uint64_t At(std::string_view text, Edge edge = Edge::kFirst) {
  const auto moment = ParseMoment("from", text, Epoch{kNow}, edge);
  EXPECT_TRUE(moment.ok()) << text << ": " << Message(moment.status());
  return moment.value_or(Epoch{}).value();
}

TEST(MomentTest, CountsFromNow) {
  EXPECT_EQ(At("now"), kNow);
  EXPECT_EQ(At("-90s"), kNow - 90);
  EXPECT_EQ(At("5m"), kNow - 300);
  EXPECT_EQ(At("now-2h"), kNow - 7200);
  EXPECT_EQ(At("1h30m"), kNow - 5400);
  EXPECT_EQ(At("-1w"), kNow - 7 * 86'400);
  EXPECT_EQ(At("now+5m"), kNow + 300);
}

TEST(MomentTest, TakesDaysAndClocksInUtc) {
  EXPECT_EQ(At("today"), kMidnight);
  EXPECT_EQ(At("yesterday"), kMidnight - 86'400);
  EXPECT_EQ(At("yesterday 10:30"), kMidnight - 86'400 + 37'800);
  EXPECT_EQ(At("today 01:00"), kMidnight + 3'600);
  EXPECT_EQ(At("10:00"), kMidnight + 36'000);
  EXPECT_EQ(At("10:00:05"), kMidnight + 36'005);
  EXPECT_EQ(At("2015-04-07"), kMidnight);
  EXPECT_EQ(At("2015-04-07 13:57"), kNow - 23);
  EXPECT_EQ(At("2015-04-07T15:57:23.5+02:00"), kNow);
  EXPECT_EQ(At("2015-04-07 08:57:23 CDT"), kNow);
}

TEST(MomentTest, KnowsTheUnitOfANumberByItsSize) {
  EXPECT_EQ(At("1428415043"), kNow);
  EXPECT_EQ(At("1428415043250"), kNow);
  EXPECT_EQ(At("1428415043250000"), kNow);
  EXPECT_EQ(At("1428415043250000000"), kNow);
  EXPECT_EQ(At("1099511627775"), 1'099'511'627'775);  // every epoch is one
}

TEST(MomentTest, ALimitWithAFractionTakesInItsSecond) {
  EXPECT_EQ(At("1428415043.9", Edge::kLimit), kNow + 1);
  EXPECT_EQ(At("2015-04-07T13:57:23.001Z", Edge::kLimit), kNow + 1);
  EXPECT_EQ(At("2015-04-07T13:57:23Z", Edge::kLimit), kNow);
}

TEST(MomentTest, WhatLiesBefore1970Is1970) {
  EXPECT_EQ(At("-1099511627775d"), 0u);
  EXPECT_EQ(At("1969-12-31"), 0u);
}

TEST(MomentTest, RefusesEverythingElse) {
  for (const char* text : {"", "-", "-5", "-m", "-5x", "+5m", "now5m", "now+", "1e9", "--5m", "12x",
                           "-5.5.5m", "tomorrow", "25:00", "2015-02-29", "2015-04-07 13:57 IST"}) {
    const auto moment = ParseMoment("from", text, Epoch{kNow});
    EXPECT_EQ(moment.status().code(), StatusCode::kInvalidArgument) << text;
  }
}

}  // namespace
}  // namespace carillon
