#include "collector/tail/tail_event_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace carillon {
namespace {

// "SECOND END MESSAGE" of each event that `text`, which stands at `offset`, gives.
std::vector<std::string> JoinLog(LogJoiner* joiner, std::string_view text, std::uint64_t offset,
                                 std::size_t max_bytes = 1000) {
  constexpr std::int64_t kNow = 1'798'200'000;
  std::vector<std::string> all;
  for (const LogEvent& event :
       joiner->Join(CutLines(text, offset, false, {}).lines, max_bytes, kNow)) {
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

TEST(LogJoinerTest, GivesTheSameEventsForLinesThatAreReadAgain) {
  LogJoiner joiner({});
  const std::vector<std::string> first = JoinLog(&joiner, kFailure, 0);
  EXPECT_EQ(JoinLog(&joiner, kFailure, 0), first);
}

TEST(LogJoinerTest, StopsJoiningAtTheLimit) {
  LogJoiner joiner({});
  EXPECT_THAT(JoinLog(&joiner, kFailure, 0, 10),
              ::testing::ElementsAre("0 7 banner", "1798121101 40 failed", "1798121101 47   at a"));
}

}  // namespace
}  // namespace carillon
