#include "collector/tail/tail_event_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace carillon {
namespace {

// "SECOND END MESSAGE" of each event that `text`, which stands at `offset`, gives.
std::vector<std::string> JoinLog(LogJoiner* joiner, std::string_view text, std::uint64_t offset,
                                 JoinOptions options = {.flush = true},
                                 std::int64_t now = 1'798'200'000) {
  std::vector<std::string> all;
  for (const LogEvent& event :
       joiner->Join(CutLines(text, offset, false, {}).lines, options, now).events) {
    all.push_back(fmt::format("{} {} {}", event.time_us.value_or(0) / 1'000'000, event.end,
                              event.entry.message));
  }
  return all;
}

constexpr std::string_view kFailure = "banner\nDec 24 14:05:01 web1 app: failed\n  at a\n";

TEST(LogJoinerTest, JoinsATraceAndGivesItsLateLinesTheSameTime) {
  LogJoiner joiner({});
  EXPECT_THAT(JoinLog(&joiner, kFailure, 0),
              ::testing::ElementsAre("0 7 banner", "1798121101 47 failed\n  at a"));
  EXPECT_THAT(JoinLog(&joiner, "  at b\n  at c\n", 47),
              ::testing::ElementsAre("1798121101 61   at b\n  at c"));
}

TEST(LogJoinerTest, ALineWithItsOwnLevelIsNotJoined) {
  LogJoiner joiner({});
  EXPECT_THAT(
      JoinLog(&joiner, "Dec 24 14:05:01 web1 app: INFO paid\nin full\nERROR: no card\n", 0),
      ::testing::ElementsAre(::testing::EndsWith("paid\nin full"), "1798121101 59 ERROR: no card"));
}

TEST(LogJoinerTest, GivesTheSameEventsForLinesThatAreReadAgain) {
  LogJoiner joiner({});
  const std::vector<std::string> first = JoinLog(&joiner, kFailure, 0);
  EXPECT_EQ(JoinLog(&joiner, kFailure, 0), first);
}

TEST(LogJoinerTest, ATraceLongAfterTheLastEntryDoesNotGetItsTime) {
  LogJoiner joiner({});
  JoinLog(&joiner, kFailure, 0);
  EXPECT_THAT(JoinLog(&joiner, "  at b\n  at c\n", 47, {.flush = true}, 1'798'203'600),
              ::testing::ElementsAre("0 61   at b\n  at c"));
}

TEST(LogJoinerTest, AnEntryWaitsOnlyIfATraceMayFollow) {
  LogJoiner joiner({});
  EXPECT_THAT(JoinLog(&joiner, kFailure, 0, {}), ::testing::ElementsAre("0 7 banner"));
  EXPECT_THAT(JoinLog(&joiner, "Dec 24 14:05:01 web1 app: failed\n", 7, {}), ::testing::IsEmpty());
  EXPECT_THAT(JoinLog(&joiner, "Dec 24 14:05:01 web1 app: done\n", 7, {}), ::testing::SizeIs(1));
}

TEST(LogJoinerTest, TheFirstLineInTheRepeatedHourIsOfNow) {
  constexpr std::int64_t kSecondPass = 1'793'514'600;  // 2026-11-01 01:30 EST
  for (const std::int64_t now : {kSecondPass - 3600, kSecondPass}) {
    LogJoiner joiner({.time_format = {.zone = *LocalZone::Parse("America/New_York")}});
    EXPECT_THAT(JoinLog(&joiner, "2026-11-01 01:30:00 up\n", 0, {}, now + 1),
                ::testing::ElementsAre(::testing::StartsWith(std::to_string(now))));
  }
}

TEST(LogJoinerTest, StopsJoiningAtTheLimit) {
  LogJoiner joiner({});
  EXPECT_THAT(JoinLog(&joiner, kFailure, 0, {.max_bytes = 10, .flush = true}),
              ::testing::ElementsAre("0 7 banner", "1798121101 40 failed", "1798121101 47   at a"));
}

}  // namespace
}  // namespace carillon
