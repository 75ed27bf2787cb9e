#include "feed/alerts/anomalies.h"

#include <gmock/gmock.h>

#include "feed/alerts/anomaly_search.h"
#include "tests/unit/feed/alerts/seeded_traffic.h"

namespace carillon {
namespace {

using testing::IsEmpty;
using Kind = LevelChange::Kind;

// Each test runs with several seeds. Steps have 15 s.
class AnomaliesTest : public testing::TestWithParam<std::uint64_t> {
 protected:
  void Add(std::size_t minutes, double rate, double errors = 0.003, double duration = 80) {
    for (std::size_t i = 0; i < minutes * 4; ++i)
      steps_.push_back(random_.Step(rate, errors, duration));
  }
  void EndDay() { days_.push_back(std::exchange(steps_, {})); }
  SeriesVerdict Judge(std::size_t screen_minutes = 15) const {
    return JudgeSeries({.step_seconds = 15,
                        .steps = steps_,
                        .first = steps_.size() - screen_minutes * 4,
                        .earlier_days = {days_.begin(), days_.end()}});
  }
  void ExpectOngoing(Measure measure, Kind kind, double start_minute, double tolerance,
                     std::size_t screen_minutes = 15) const {
    const std::vector<LevelChange> changes = Judge(screen_minutes).changes;
    ASSERT_EQ(changes.size(), 1U);
    EXPECT_EQ(changes[0].measure, measure);
    EXPECT_EQ(changes[0].kind, kind);
    EXPECT_TRUE(changes[0].is_ongoing);
    EXPECT_NEAR(static_cast<double>(changes[0].first) / 4, start_minute, tolerance);
  }

  TrafficRandom random_{GetParam()};
  std::vector<StepTally> steps_;
  std::vector<std::vector<StepTally>> days_;
};

TEST_P(AnomaliesTest, SteadyTrafficIsJudgedAndUsual) {
  Add(75, 10);
  const SeriesVerdict verdict = Judge();
  EXPECT_THAT(verdict.changes, IsEmpty());
  EXPECT_THAT(verdict.not_judged, testing::Each(""));
  EXPECT_NEAR(verdict.usual_rate.value_or(0), 10, 0.5);
}

TEST_P(AnomaliesTest, ErrorsThatBeganBeforeTheScreenAreNotUsual) {
  Add(51, 65, 0.003);
  Add(24, 65, 0.011);
  ExpectOngoing(Measure::kErrors, Kind::kUp, 51, 2);
}

TEST_P(AnomaliesTest, TheUsualBandHoldsTheStepsBeforeAChangeAndNotThoseOfIt) {
  Add(45, 0);
  Add(20, 10);
  Add(10, 10, 0.003, 240);
  const std::vector<LevelChange> changes = Judge().changes;
  const auto slower = std::ranges::find(changes, Measure::kDuration, &LevelChange::measure);
  ASSERT_NE(slower, changes.end());
  const UsualBand band = UsualBandOf(steps_, 15, *slower);
  EXPECT_LT(band.low, slower->usual);
  EXPECT_GT(band.high, slower->usual);
  EXPECT_GT(LevelOfStep(steps_.back(), Measure::kDuration, 15), 2 * band.high);
  EXPECT_EQ(LevelOfStep(steps_.front(), Measure::kDuration, 15), std::nullopt);
  EXPECT_GT(UsualBandOf(steps_, 15, {.first = slower->first, .usual = 10}).low, 7);
}

TEST_P(AnomaliesTest, EventsThatWereAbsentAreNew) {
  Add(65, 0);
  Add(10, 0.5, 0);
  ExpectOngoing(Measure::kCount, Kind::kNew, 65, 0.5);
  EXPECT_EQ(Judge().usual_rate, 0);
  ExpectOngoing(Measure::kCount, Kind::kNew, 65, 0.5, /*screen_minutes=*/75);
}

TEST_P(AnomaliesTest, AYoungSeriesIsComparedWithItsBeginning) {
  Add(58, 0);
  Add(38, 0.2, 0);
  Add(24, 0.72, 0);
  ExpectOngoing(Measure::kCount, Kind::kUp, 96, 3, /*screen_minutes=*/60);
}

TEST_P(AnomaliesTest, FindsThatRareEventsHaveBecomeRarer) {
  Add(96, 9.0 / 60, 0);
  Add(24, 1.0 / 60, 0);
  ExpectOngoing(Measure::kCount, Kind::kDown, 96, 5, /*screen_minutes=*/60);
}

TEST_P(AnomaliesTest, TwoFailedRequestsWithSeveralSpansAreNoChange) {
  Add(75, 14, 0);
  steps_[295].errors = steps_[299].errors = 4;
  EXPECT_THAT(Judge().changes, IsEmpty());
}

TEST_P(AnomaliesTest, FindsASilence) {
  Add(73, 2);
  Add(2, 0);
  ExpectOngoing(Measure::kCount, Kind::kSilent, 73, 0);
}

TEST_P(AnomaliesTest, FindsLongerDurations) {
  Add(70, 5);
  Add(5, 5, 0.003, 200);
  ExpectOngoing(Measure::kDuration, Kind::kUp, 70, 0.25);
  EXPECT_NEAR(Judge().changes.at(0).level, 200, 20);
}

TEST_P(AnomaliesTest, AChangeThatWeakensOrGrowsKeepsItsStart) {
  Add(62, 10);
  for (const double rate : {25, 300, 25}) Add(4, rate);
  ExpectOngoing(Measure::kCount, Kind::kUp, 62, 0);
  EXPECT_NEAR(Judge().changes.at(0).level, 350.0 / 3, 2);
}

TEST_P(AnomaliesTest, TwoChangesInARowHaveTheirOwnStartsAndLevels) {
  Add(62, 10, 0, 20);
  Add(7, 10, 0, 40);
  Add(3, 10, 0, 20);
  Add(3, 10, 0, 400);
  const std::vector<LevelChange> changes = Judge().changes;
  ASSERT_EQ(changes.size(), 2U);
  EXPECT_FALSE(changes[0].is_ongoing);
  EXPECT_NEAR(changes[0].level, 40, 3);
  EXPECT_EQ(changes[1].first, 72U * 4);
  EXPECT_NEAR(changes[1].level, 400, 30);
}

TEST_P(AnomaliesTest, AYoungSeriesIsNotNewAgainAfterAnOutage) {
  Add(55, 0);
  Add(12, 10);
  Add(5, 0);
  Add(3, 10);
  for (const LevelChange& change : Judge().changes) EXPECT_LT(change.first, 70U * 4);
}

TEST_P(AnomaliesTest, AChangeThatIsOverHasAnEnd) {
  Add(63, 10);
  Add(5, 40);
  Add(7, 10);
  const std::vector<LevelChange> changes = Judge().changes;
  ASSERT_EQ(changes.size(), 1U);
  EXPECT_FALSE(changes[0].is_ongoing);
  EXPECT_EQ(changes[0].limit, 68U * 4);
}

TEST_P(AnomaliesTest, NeitherASpikeNorADriftNorRegularBurstsAreChanges) {
  Add(75, 10);
  steps_[290].events *= 50;
  EXPECT_THAT(Judge().changes, IsEmpty());
  steps_.clear();
  for (int minute = 0; minute < 720; ++minute) Add(1, 10 + minute / 24.0);
  EXPECT_THAT(Judge(360).changes, IsEmpty());
  steps_.clear();
  for (int burst = 0; burst < 8; ++burst) {
    Add(8, 0);
    Add(2, 20);
  }
  EXPECT_THAT(Judge().changes, IsEmpty());
}

TEST_P(AnomaliesTest, ABurstEachMinuteIsUsualUntilItStops) {
  for (int minute = 0; minute < 75; ++minute) {
    for (const double rate : {0, 0, 0, 10}) steps_.push_back(random_.Step(rate));
    if (minute >= 5) {
      EXPECT_THAT(Judge(5).changes, IsEmpty()) << minute;
    }
  }
  Add(30, 0);
  ExpectOngoing(Measure::kCount, Kind::kSilent, 75, 1, /*screen_minutes=*/40);
}

TEST_P(AnomaliesTest, WhatHappensEachDayIsUsual) {
  for (int day = 0; day < 4; ++day) {
    if (day > 0) EndDay();
    Add(70, 10);
    Add(5, 50);
  }
  EXPECT_THAT(Judge().changes, IsEmpty());
}

TEST_P(AnomaliesTest, AnIncidentOfYesterdayIsNoneOfToday) {
  Add(65, 10);
  Add(10, 50);
  EndDay();
  Add(75, 10);
  EXPECT_THAT(Judge().changes, IsEmpty());
}

TEST_P(AnomaliesTest, EarlierDaysShowAChangeThatIsOlderThanTheWindow) {
  for (int day = 0; day < 3; ++day) {
    Add(75, 10);
    EndDay();
  }
  Add(75, 10, 0.2);
  ExpectOngoing(Measure::kErrors, Kind::kUp, 0, 0);
  EXPECT_TRUE(Judge().changes.at(0).began_earlier);
  steps_.clear();
  Add(75, 0);
  ExpectOngoing(Measure::kCount, Kind::kSilent, 0, 0);
}

TEST_P(AnomaliesTest, SaysWhatItCannotJudge) {
  Add(75, 10);
  for (StepTally& step : steps_) step = {.events = step.events};
  EXPECT_THAT(Judge().not_judged, testing::ElementsAre("", "no event has a status or a level",
                                                       "no event has a duration"));
  steps_.clear();
  Add(75, 0.001);
  EXPECT_THAT(Judge().not_judged, testing::Each("too few events"));
  EXPECT_THAT(Judge(0).not_judged, testing::Each(testing::Ne("")));
}

// Whatever the tallies and their number, changes lie within the steps and have finite levels.
TEST_P(AnomaliesTest, TakesAnySeries) {
  for (int i = 0; i < 300; ++i) {
    const auto size = static_cast<std::size_t>(random_.LogUniform(1, 200));
    std::vector<std::vector<StepTally>> days(static_cast<std::size_t>(random_.Uniform(1, 5)));
    for (std::vector<StepTally>& day : days) {
      for (double rate = 0; day.size() < size;) {
        if (random_.Uniform() < 0.1)
          rate = random_.Uniform() < 0.3 ? 0 : random_.LogUniform(0.01, 1e6);
        day.push_back(random_.Step(rate, random_.Uniform(), random_.LogUniform(1e-9, 1e9)));
      }
    }
    const SeriesHistory history{
        .step_seconds = static_cast<std::uint64_t>(random_.LogUniform(1, 1e5)),
        .steps = days[0],
        .first = static_cast<std::size_t>(random_.Uniform(0, static_cast<double>(size) + 1)),
        .earlier_days = {days.begin() + 1, days.end()}};
    for (const LevelChange& change : JudgeSeries(history).changes) {
      EXPECT_LT(change.first, change.limit);
      EXPECT_LE(change.limit, size);
      EXPECT_TRUE(std::isfinite(change.usual + change.level + change.score));
    }
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, AnomaliesTest, testing::Range<std::uint64_t>(1, 6));

TEST(AnomalyWindowTest, HasWholeStepsThatAreOverAndFewOfThem) {
  constexpr std::uint64_t kNow = 1'800'000'007;
  for (const std::uint64_t screen : {1U, 300U, 3600U, 86'400U, 30U * 86'400U}) {
    for (const std::uint64_t step : {1U, 7U, 600U}) {
      const AnomalyWindow window =
          WindowOf({.source = {}, .from = kNow - screen, .to = kNow, .step = step}, kNow).value();
      EXPECT_EQ(window.step % step, 0U);
      EXPECT_EQ((window.first % window.step) + (window.to % window.step), 0U);
      EXPECT_LT(window.first, window.from);
      EXPECT_TRUE(window.to == window.from || window.to + 5 <= kNow);
      EXPECT_LE((window.to - window.first) / window.step, 1000U);
    }
  }
  EXPECT_FALSE(WindowOf({.source = {}, .from = 5, .to = 5, .step = 1}, kNow).ok());
  EXPECT_FALSE(WindowOf({.source = {}, .from = 5, .to = 6, .step = 0}, kNow).ok());
}

}  // namespace
}  // namespace carillon
