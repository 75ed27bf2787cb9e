#include "feed/missed_seconds.h"

#include <gtest/gtest.h>

#include "base/model/epoch_set.h"

namespace carillon {
namespace {

constexpr std::uint64_t kMissedStart = 1'700'000'000;

TEST(MissedSecondsTest, AFollowerWithinTheTtlMissesNothing) {
  MissedSeconds missed;
  missed.Observe(Epoch(kMissedStart), 600, kMissedStart + 600);
  missed.Observe(Epoch(1), 0, kMissedStart + 600);
  EXPECT_EQ(missed.TakeReport(kMissedStart + 600), std::nullopt);
  EXPECT_EQ(missed.Recent(kMissedStart + 600), std::nullopt);
}

TEST(MissedSecondsTest, TheFirstMissIsReportedAtOnceAndRememberedForADay) {
  constexpr std::uint64_t kLater = kMissedStart + 700;
  MissedSeconds missed;
  missed.Observe(Epoch(kMissedStart), 600, kLater);
  const EpochRange range = EpochsFrom(kMissedStart, kMissedStart + 100);
  EXPECT_EQ(missed.TakeReport(kLater), range);
  EXPECT_EQ(missed.TakeReport(kLater + 3600), std::nullopt);
  EXPECT_EQ(missed.Recent(kLater + kDaySeconds - 1), range);
  EXPECT_EQ(missed.Recent(kLater + kDaySeconds), std::nullopt);
  EXPECT_EQ(DescribeMissed("hook a", "shop", range),
            "hook a fell behind the ttl of bucket shop, and missed the events between "
            "2023-11-14T22:13:20Z and 2023-11-14T22:15:00Z");
}

TEST(MissedSecondsTest, AFollowerThatIsStuckForDaysReportsEachSecondOnceAndRarely) {
  MissedSeconds missed;
  Epoch reported(kMissedStart);
  int reports = 0;
  const std::uint64_t end = kMissedStart + 2 * kDaySeconds;
  for (std::uint64_t now = kMissedStart; now < end + 3600; ++now) {
    if (now <= end) missed.Observe(Epoch(kMissedStart), 600, now);
    const std::optional<EpochRange> range = missed.TakeReport(now);
    if (!range) continue;
    EXPECT_EQ(range->first, reported);
    reported = range->limit;
    ++reports;
  }
  EXPECT_EQ(reported, Epoch(end - 600));
  EXPECT_GT(reports, 48);
  EXPECT_LT(reports, 60);
}

}  // namespace
}  // namespace carillon
