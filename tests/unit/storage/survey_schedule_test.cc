#include <gtest/gtest.h>

#include "storage/merge_plan.h"

namespace carillon {
namespace {

TEST(SurveyScheduleTest, OnlyALargeRoutineSurveyPauses) {
  constexpr std::uint64_t kLarge =
      SurveySchedule::kUnpacedEntries + (10 * SurveySchedule::kRoutineEntriesPerSecond);
  for (const std::uint64_t died_bytes : {0, 1000}) {
    SurveySchedule schedule;
    Instant now{std::chrono::hours(1)};
    while (!schedule.IsDue(now, 1000, died_bytes)) now += std::chrono::seconds(1);
    schedule.Begin(now, 1000);
    EXPECT_FALSE(schedule.MustPause(now, SurveySchedule::kUnpacedEntries, 0));
    EXPECT_EQ(schedule.MustPause(now + std::chrono::seconds(9), kLarge, 0), died_bytes == 0);
    EXPECT_FALSE(schedule.MustPause(now + std::chrono::seconds(10), kLarge, 0));
    EXPECT_FALSE(schedule.MustPause(now, kLarge, 1000));
  }
}

}  // namespace
}  // namespace carillon
