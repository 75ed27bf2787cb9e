// How well an alert on anomalies pages when events arrive late. It runs all of the alert but its
// queries, and prints the figures of docs/MEASUREMENTS.md.
#include <gtest/gtest.h>

#include <iostream>
#include <map>
#include <set>

#include "feed/alerts/evaluation.h"
#include "tests/effort.h"
#include "tests/unit/feed/alerts/seeded_traffic.h"

namespace carillon {
namespace {

enum class Sending : std::uint8_t { kAtOnce, kBatches, kLongSpans };

// An alert on the countries of SeededTraffic, each of which has its own sender.
class PagedShop {
 public:
  static constexpr std::uint64_t kStepSeconds = SeededTraffic::kStep;
  static constexpr std::size_t kCountries = SeededTraffic::kCountries;

  // Batches come every 1 to 60 s. With long spans, every other country also has jobs that take from
  // half of their longest time up to that time, which is 1 to 6 minutes.
  PagedShop(SeededTraffic* traffic, Sending sending) : series(traffic->series()) {
    TrafficRandom& random = traffic->random();
    for (std::size_t country = 0; country < kCountries; ++country) {
      const double batch = sending == Sending::kAtOnce ? 1 : random.Uniform(1, 60);
      const bool has_jobs = sending == Sending::kLongSpans && country % 2 == 1;
      const double job = has_jobs ? random.Uniform(60, 360) : 0;
      for (std::size_t slice = 0; slice < kStepsWithSlices * kSlices; ++slice) {
        const double sent = TimeOf(slice) + job * random.Uniform(0.5, 1);
        arrivals_[country].push_back(std::ceil(sent / batch) * batch);
      }
    }
  }

  // Evaluates the alert, and returns the rows that have fired or were resolved.
  std::vector<AlertInstance> Round(std::uint64_t now) {
    AnomalyReport report;
    report.window = WindowOf(AnomalyRequestOf(alert_, state, now), now).value();
    std::vector<DayTallies> days = {Tallies(report.window, 0, now)};
    for (const std::uint64_t shift : report.window.shifts) {
      days.push_back(Tallies(report.window, shift, now));
    }
    JudgeTallies(days, ArrivalsAt(now), now, &report);
    Advance(alert_, EvaluationOfAnomalies(report, state), now, &state);
    std::vector<AlertInstance> changed;
    for (AlertChange& change : state.changes) {
      if (!std::exchange(change.is_stored, true)) changed.push_back(change.instance);
    }
    return changed;
  }

  SeededTraffic::Series series;
  AlertState state;
  // Nothing arrives in this time. The backlog then drains at five times the normal rate.
  double held_from = 0;
  double held_to = 0;

 private:
  // The events of a step arrive in so many equal slices. Only the last day and its eve have them.
  static constexpr std::size_t kSlices = 5;
  static constexpr std::size_t kStepsWithSlices = SeededTraffic::kDay + 200;
  static constexpr std::size_t kFirstSlicedStep = 9 * SeededTraffic::kDay - kStepsWithSlices;
  static constexpr std::uint64_t kHorizon = 2 * kMaxLateSeconds;

  static double TimeOf(std::size_t slice) {
    return (kFirstSlicedStep + (static_cast<double>(slice) + 0.5) / kSlices) * kStepSeconds;
  }

  // Calls `visit(time, arrival)` for each slice of the step that has arrived.
  template <typename Visit>
  void ForEachArrived(std::size_t country, std::size_t step, std::uint64_t now, Visit visit) const {
    for (std::size_t i = 0; i < kSlices; ++i) {
      const std::size_t slice = (step - kFirstSlicedStep) * kSlices + i;
      double arrival = arrivals_[country][slice];
      if (arrival >= held_from) arrival = std::max(arrival, held_to + (arrival - held_from) / 5);
      if (arrival + 1 < static_cast<double>(now)) visit(TimeOf(slice), arrival);
    }
  }

  StepTally ArrivedPart(std::size_t country, std::size_t step, std::uint64_t now) const {
    const StepTally& all = series[country][step];
    if (step * kStepSeconds + kHorizon < now || all.events == 0) return all;
    double slices = 0;
    ForEachArrived(country, step, now, [&](double /*time*/, double /*arrival*/) { ++slices; });
    const double events = std::round(all.events * slices / kSlices);
    return {.events = events,
            .rated = events,
            .errors = std::round(all.errors * events / all.events),
            .timed = events,
            .log_duration = all.log_duration * events / all.events};
  }

  DayTallies Tallies(const AnomalyWindow& window, std::uint64_t shift, std::uint64_t now) const {
    DayTallies day;
    day.all.resize((window.to - window.first) / window.step);
    for (std::size_t country = 0; country < kCountries; ++country) {
      std::vector<StepTally>& own = day.by_name[std::to_string(country)];
      own.resize(day.all.size());
      for (std::uint64_t second = window.first; second < window.to; second += kStepSeconds) {
        const StepTally part = ArrivedPart(country, (second - shift) / kStepSeconds, now);
        const std::size_t step = (second - window.first) / window.step;
        own[step].Add(part);
        day.all[step].Add(part);
      }
    }
    return day;
  }

  Arrivals ArrivalsAt(std::uint64_t now) const {
    Arrivals arrivals;
    for (std::size_t country = 0; country < kCountries; ++country) {
      std::vector<std::pair<double, std::vector<double>>> minutes(kHorizon / 60 + 2);
      for (std::size_t step = (now - kHorizon) / kStepSeconds; step < now / kStepSeconds; ++step) {
        if (series[country][step].events == 0) continue;
        ForEachArrived(country, step, now, [&](double time, double arrival) {
          auto& [events, delays] = minutes[now / 60 - static_cast<std::size_t>(arrival / 60)];
          events += series[country][step].events / kSlices;
          delays.push_back(arrival - time);
        });
      }
      std::vector<ArrivalMinute>& own = arrivals[std::to_string(country)];
      for (auto& [events, delays] : minutes) {
        std::ranges::sort(delays);
        if (events > 0) own.push_back({.events = events, .delay = delays[delays.size() * 9 / 10]});
      }
    }
    return arrivals;
  }

  const Alert alert_{
      .name = "a", .anomalies = AnomalySource{.bucket = "shop"}, .resolve_after_seconds = 300};
  std::array<std::vector<double>, kCountries> arrivals_;  // of each slice
};

class ArrivalEvaluationTest : public testing::TestWithParam<Sending> {
 protected:
  static constexpr std::uint64_t kMinute = 60;
  static constexpr std::uint64_t kEvery = 30;
  static constexpr std::uint64_t kDayLength = 86'400;

  // A fault must fire the row with these labels, which must not be resolved before the fault ends.
  struct Fault {
    std::string name;
    AlertLabels labels;
    std::uint64_t start = 0;
  };

  void Play(PagedShop* shop, std::vector<Fault> faults, std::uint64_t end) {
    shop->state = {};
    const auto is_of_fault = [all = faults](const AlertInstance& one) {
      return std::ranges::count(all, one.row.labels, &Fault::labels) > 0;
    };
    for (std::uint64_t now = faults.front().start / kEvery * kEvery; now < end + 20 * kMinute;
         now += kEvery) {
      for (const AlertInstance& changed : shop->Round(now)) {
        if (changed.phase == AlertPhase::kResolved && now < end && is_of_fault(changed)) {
          ADD_FAILURE() << "falsely resolved: " << testing::PrintToString(changed.row.labels);
          ++false_resolutions_;
        }
        const auto fault = std::ranges::find(faults, changed.row.labels, &Fault::labels);
        if (fault == faults.end()) continue;
        seconds_to_find_[fault->name].push_back(now - std::min(now, fault->start));
        faults.erase(fault);
      }
    }
    missed_ += std::ssize(faults);
    for (const AlertInstance& one : shop->state.instances) {
      if (!is_of_fault(one)) continue;
      ADD_FAILURE() << "not resolved: " << testing::PrintToString(one.row.labels)
                    << testing::PrintToString(one.row.values) << ", last seen at "
                    << one.last_seen_at << ", over at " << end;
      ++stuck_;
    }
  }

  // Three incidents begin two minutes apart. A total outage of 25 minutes follows, and ends them.
  void PlayIncidents(SeededTraffic* traffic, PagedShop* shop, std::uint64_t start) {
    constexpr std::uint64_t kStepSeconds = SeededTraffic::kStep;
    const std::uint64_t outage = start + 14 * kMinute;
    const std::uint64_t end = outage + 25 * kMinute;
    std::vector<Fault> faults;
    std::set<std::size_t> struck;
    const auto inject = [&](Incident incident, const char* measure, const char* kind) {
      const std::uint64_t at = start + 2 * kMinute * faults.size();
      SeededTraffic::Series changed = traffic->series();
      std::size_t country = 0;
      do {
        country = traffic->Inject(incident, at / kStepSeconds, outage / kStepSeconds, &changed);
      } while (!struck.insert(country).second);
      shop->series[country] = changed[country];
      faults.push_back({fmt::format("{} {}", measure, kind),
                        {{"series", std::to_string(country)}, {"measure", measure}, {"kind", kind}},
                        at});
    };
    inject(Incident::kSegmentFails, "errors", "up");
    inject(Incident::kSlower, "duration", "up");
    inject(Incident::kSilence, "count", "down");
    for (std::vector<StepTally>& steps : shop->series) {
      for (std::uint64_t at = outage; at < end; at += kStepSeconds) steps[at / kStepSeconds] = {};
    }
    faults.push_back({"total outage", {{"measure", "count"}, {"kind", "down"}}, outage});
    Play(shop, faults, end);
    shop->series = traffic->series();
  }

  void PlayBacklog(PagedShop* shop, std::uint64_t start) {
    const std::uint64_t end = start + 12 * kMinute;
    shop->held_from = static_cast<double>(start);
    shop->held_to = static_cast<double>(end);
    Play(shop, {{"outage with a backlog", {{"measure", "count"}, {"kind", "down"}}, start}}, end);
    shop->held_from = shop->held_to = 0;
  }

  std::map<std::string, std::vector<std::uint64_t>> seconds_to_find_;
  std::int64_t false_resolutions_ = 0;
  std::int64_t missed_ = 0;
  std::int64_t stuck_ = 0;  // rows that still fire 20 minutes after their fault
};

TEST_P(ArrivalEvaluationTest, FindsIncidentsAndResolvesThemOnlyWhenTheyAreOver) {
  for (const std::uint64_t seed : TrafficSeeds(1)) {
    SCOPED_TRACE(seed);
    SeededTraffic traffic(seed);
    PagedShop shop(&traffic, GetParam());
    for (std::uint64_t i = 0; i < Scaled(3); ++i) {
      const auto step =
          static_cast<std::uint64_t>(traffic.random().Uniform(0, SeededTraffic::kDay - 240));
      PlayIncidents(&traffic, &shop, 8 * kDayLength + step * SeededTraffic::kStep);
      PlayBacklog(&shop, 8 * kDayLength + step * SeededTraffic::kStep);
    }
  }
  for (auto& [name, seconds] : seconds_to_find_) {
    std::ranges::sort(seconds);
    std::cout << fmt::format("{}: {} found; median {} s, 90 % {} s\n", name, seconds.size(),
                             seconds[seconds.size() / 2], seconds[seconds.size() * 9 / 10]);
  }
  std::cout << fmt::format("{} missed, {} falsely resolved, {} not resolved\n", missed_,
                           false_resolutions_, stuck_);
  EXPECT_EQ(missed_, 0);
}

TEST_P(ArrivalEvaluationTest, RaisesFewFalseAlarms) {
  const std::vector<std::uint64_t> seeds = TrafficSeeds(1);
  const std::uint64_t stride = SweepStride() * SweepStride();
  std::int64_t alarms = 0;
  for (const std::uint64_t seed : seeds) {
    SeededTraffic traffic(seed);
    PagedShop shop(&traffic, GetParam());
    for (std::uint64_t at = 0; at < kDayLength; at += kEvery * stride) {
      alarms += std::ranges::count(shop.Round(8 * kDayLength + at), AlertPhase::kFiring,
                                   &AlertInstance::phase);
    }
  }
  std::cout << fmt::format("{} false alarms in {} days\n", alarms, seeds.size());
  EXPECT_LE(alarms, std::ssize(seeds));
}

// Whether `jobs`, whose events arrive two minutes late, is reported as silent some steps after an
// outage of all series has ended.
bool ReportsLateSeries(std::size_t steps_since_outage, double events_since_outage) {
  constexpr std::uint64_t kSecondsOfStep = 15;
  constexpr std::size_t kSteps = 300;
  constexpr std::size_t kStepsOfOutage = 20;
  constexpr std::uint64_t kEnd = kSteps * kSecondsOfStep;
  const std::size_t recovered = kSteps - steps_since_outage;
  DayTallies day;
  for (std::size_t step = 0; step < kSteps; ++step) {
    const bool is_down = step + kStepsOfOutage >= recovered && step < recovered;
    const double web = is_down ? 0 : 300;
    const double jobs = step < recovered ? web / 20 : events_since_outage;
    day.by_name["web"].push_back({.events = web});
    day.by_name["jobs"].push_back({.events = jobs});
    day.all.push_back({.events = web + jobs});
  }
  Arrivals arrivals;
  arrivals["web"].assign(5, {.events = 1200});
  arrivals["jobs"].assign(5, {.events = 60, .delay = 120});
  AnomalyReport report;
  report.window = {.step = kSecondsOfStep, .from = kEnd - 900, .to = kEnd};
  JudgeTallies({day}, arrivals, kEnd + 5, &report);
  return std::ranges::any_of(report.findings, [](const AnomalyReport::Finding& one) {
    return one.series == "jobs" && one.change.is_ongoing;
  });
}

TEST(LateSeriesTest, OutlastsAnOutageOnlyIfItStaysSilent) {
  for (std::size_t steps = 0; steps < 20; ++steps) {
    EXPECT_FALSE(ReportsLateSeries(steps, /*events_since_outage=*/15)) << steps;
  }
  EXPECT_TRUE(ReportsLateSeries(16, /*events_since_outage=*/0));
}

// A small sweep has only the long spans, which come in batches too.
std::vector<Sending> SweptSendings() {
  if (SweepStride() > 1) return {Sending::kLongSpans};
  return {Sending::kAtOnce, Sending::kBatches, Sending::kLongSpans};
}

std::string NameOfSending(const testing::TestParamInfo<Sending>& sending) {
  constexpr std::array kNames = {"AtOnce", "Batches", "LongSpans"};
  return kNames[static_cast<std::size_t>(sending.param)];
}

INSTANTIATE_TEST_SUITE_P(Sendings, ArrivalEvaluationTest, testing::ValuesIn(SweptSendings()),
                         NameOfSending);

}  // namespace
}  // namespace carillon
