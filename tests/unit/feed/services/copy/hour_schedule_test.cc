#include "feed/services/copy/hour_schedule.h"

#include <gmock/gmock.h>

namespace carillon {
namespace {

using std::chrono::seconds;
using testing::ElementsAre;
using testing::IsEmpty;

// Compares the hours that are due so many seconds after the start of hour 100.
std::vector<std::uint64_t> CompareDue(HourSchedule* schedule, int time, bool is_whole = true) {
  std::vector<std::uint64_t> hours;
  const Instant now{seconds(time)};
  for (const HourSchedule::Task& task : schedule->DueTasks(now, 100 * 3600 + time)) {
    hours.push_back(task.hour);
    schedule->HandleCompared(task, is_whole, now);
  }
  return hours;
}

TEST(HourScheduleTest, AnHourIsDueWhenEitherTokenChanges) {
  HourSchedule schedule;
  schedule.HandleTokens({{1, "a"}, {2, "b"}, {3, "c"}}, {.tokens = {{2, "x"}, {9, "y"}}});
  EXPECT_THAT(CompareDue(&schedule, 0), ElementsAre(3, 2, 1));
  schedule.HandleTokens({{1, "a"}, {2, "b"}, {3, "c"}}, {.tokens = {{2, "x"}}});
  EXPECT_THAT(CompareDue(&schedule, 1), IsEmpty());
  schedule.HandleTokens({{1, "A"}, {2, "b"}, {3, "c"}}, {});
  EXPECT_THAT(CompareDue(&schedule, 2), ElementsAre(2, 1));
}

TEST(HourScheduleTest, AComparisonCountsOnlyForTheTokensBeforeIt) {
  HourSchedule schedule;
  schedule.HandleTokens({{1, "a"}}, {});
  const HourSchedule::Task task = schedule.DueTasks({}, 0).at(0);
  schedule.HandleTokens({{1, "b"}}, {});
  schedule.HandleCompared(task, /*is_whole=*/true, {});
  EXPECT_THAT(schedule.UnfinishedHours(), ElementsAre(1));
}

TEST(HourScheduleTest, ATargetThatStoresTokensNeedsNoComparisonAfterARestart) {
  HourSchedule schedule;
  schedule.HandleTokens({{1, "a"}, {2, "b"}}, {.copied_from = {{1, "a"}, {2, "older"}}});
  EXPECT_THAT(CompareDue(&schedule, 0), ElementsAre(2));
}

TEST(HourScheduleTest, BusyIncompleteAndOldHoursRest) {
  HourSchedule schedule(
      {.busy_rest = seconds(60), .retry_rest = seconds(10), .old_rest = seconds(600)});
  schedule.HandleTokens({{1, "a"}, {99, "a"}, {100, "a"}}, {});
  EXPECT_THAT(CompareDue(&schedule, 0, /*is_whole=*/false), ElementsAre(100, 99, 1));
  EXPECT_EQ(schedule.CountIncomplete(), 3);
  schedule.HandleTokens({{1, "a"}, {99, "a"}, {100, "b"}}, {});
  EXPECT_THAT(CompareDue(&schedule, 9), IsEmpty());
  EXPECT_THAT(CompareDue(&schedule, 10), ElementsAre(99));
  EXPECT_THAT(CompareDue(&schedule, 60), ElementsAre(100));
  EXPECT_THAT(CompareDue(&schedule, 600), ElementsAre(1));
  EXPECT_EQ(schedule.CountIncomplete(), 0);
}

}  // namespace
}  // namespace carillon
