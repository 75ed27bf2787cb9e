// How well JudgeSeries finds known incidents, in the window and the rhythm of an alert. It prints
// the figures of docs/MEASUREMENTS.md. CARILLON_ANOMALY_SEEDS=FIRST:COUNT chooses the days.
#include <gtest/gtest.h>

#include <iostream>
#include <map>

#include "feed/alerts/anomaly_search.h"
#include "feed/alerts/notification.h"
#include "tests/effort.h"
#include "tests/unit/feed/alerts/seeded_traffic.h"

namespace carillon {
namespace {

constexpr std::size_t kDay = SeededTraffic::kDay;
constexpr std::uint64_t kStep = SeededTraffic::kStep;
constexpr std::size_t kRound = 2;  // steps

// The ongoing changes of a series that an alert sees at the beginning of the step `now`.
std::vector<LevelChange> OngoingAt(std::span<const StepTally> steps, std::size_t now,
                                   bool has_earlier_days) {
  const std::uint64_t second = now * kStep;
  const AnomalyWindow window =
      WindowOf({.source = {}, .from = second - 900, .to = second, .step = kStep}, second).value();
  const std::size_t first = window.first / kStep;
  const std::size_t size = window.to / kStep - first;
  SeriesHistory history{.step_seconds = kStep,
                        .steps = steps.subspan(first, size),
                        .first = window.from / kStep - first};
  for (const std::uint64_t shift : window.shifts) {
    if (has_earlier_days)
      history.earlier_days.push_back(steps.subspan(first - shift / kStep, size));
  }
  std::vector<LevelChange> changes = JudgeSeries(history).changes;
  std::erase_if(changes, [](const LevelChange& one) { return !one.is_ongoing; });
  for (LevelChange& change : changes) change.first += first;
  return changes;
}

struct Findings {
  int incidents = 0;
  int within_two_minutes = 0;
  std::vector<double> start_errors;  // in seconds, of those found within ten minutes
};

struct Evaluation {
  std::map<Incident, Findings> findings;
  int days = 0;
  int false_alarms = 0;  // each series and measure counts, and again after ten quiet minutes
};

void CountFalseAlarms(const SeededTraffic& traffic, bool has_earlier_days, Evaluation* result) {
  ++result->days;
  for (const std::vector<StepTally>& series : traffic.series()) {
    std::map<Measure, std::size_t> last_seen;
    for (std::size_t now = 8 * kDay; now < 9 * kDay; now += kRound) {
      for (const LevelChange& change : OngoingAt(series, now, has_earlier_days)) {
        if (std::exchange(last_seen[change.measure], now) + 600 / kStep < now)
          ++result->false_alarms;
      }
    }
  }
}

void FindIncident(SeededTraffic* traffic, Incident incident, bool has_earlier_days,
                  SeededTraffic::Series* series, Findings* findings) {
  const auto first = 8 * kDay + static_cast<std::size_t>(traffic->random().Uniform(0, kDay - 50));
  const std::size_t limit = first + 600 / kStep;
  const std::size_t struck = traffic->Inject(incident, first, limit, series);
  const Measure measure = incident == Incident::kSegmentFails ? Measure::kErrors
                          : incident == Incident::kSlower     ? Measure::kDuration
                                                              : Measure::kCount;
  ++findings->incidents;
  for (std::size_t now = first + kRound - first % kRound; now <= limit; now += kRound) {
    const std::vector<LevelChange> changes = OngoingAt((*series)[struck], now, has_earlier_days);
    const auto found = std::ranges::find(changes, measure, &LevelChange::measure);
    if (found == changes.end()) continue;
    if ((now - first) * kStep <= 120) ++findings->within_two_minutes;
    findings->start_errors.push_back(
        std::abs(static_cast<double>(found->first) - static_cast<double>(first)) * kStep);
    break;
  }
  for (std::size_t i = 0; i < series->size(); ++i) {
    for (std::size_t at = first; at < limit; ++at) (*series)[i][at] = traffic->series()[i][at];
  }
}

const std::map<Incident, const char*> kIncidentNames = {
    {Incident::kStep, "step"},
    {Incident::kRamp, "ramp"},
    {Incident::kSilence, "silence"},
    {Incident::kNewError, "new error"},
    {Incident::kSegmentFails, "one segment fails"},
    {Incident::kSlower, "one segment is slower"}};

Evaluation EvaluateSeeds(bool has_earlier_days) {
  constexpr int kIncidentsOfKind = 20;
  Evaluation result;
  for (const std::uint64_t seed : TrafficSeeds(Scaled(2))) {
    SeededTraffic traffic(seed);
    CountFalseAlarms(traffic, has_earlier_days, &result);
    SeededTraffic::Series series = traffic.series();
    for (const auto& [incident, name] : kIncidentNames) {
      for (int i = 0; i < kIncidentsOfKind; ++i) {
        FindIncident(&traffic, incident, has_earlier_days, &series, &result.findings[incident]);
      }
    }
  }
  return result;
}

// Prints a table. Returns the share of all incidents that were found within two minutes.
double ReportOn(Evaluation* result) {
  double found = 0;
  double incidents = 0;
  std::cout << "incident | number | in 2 min | in 10 min | error of the start: median, 90 %\n";
  for (auto& [incident, findings] : result->findings) {
    std::vector<double>& errors = findings.start_errors;
    const double percent = 100.0 / findings.incidents;
    const auto late = static_cast<double>(errors.size());
    std::ranges::sort(errors);
    if (errors.empty()) errors.push_back(0);
    std::cout << fmt::format("{} | {} | {:.0f} % | {:.0f} % | {} s, {} s\n",
                             kIncidentNames.at(incident), findings.incidents,
                             findings.within_two_minutes * percent, late * percent,
                             errors[errors.size() / 2], errors[errors.size() * 9 / 10]);
    EXPECT_LE(errors[errors.size() / 2], 60);
    found += findings.within_two_minutes;
    incidents += findings.incidents;
  }
  std::cout << fmt::format("all: {:.1f} % in 2 min; {} false alarms in {} days\n",
                           100 * found / incidents, result->false_alarms, result->days);
  return found / incidents;
}

TEST(AnomalyEvaluationTest, FindsMostIncidentsWithFewFalseAlarms) {
  Evaluation result = EvaluateSeeds(/*has_earlier_days=*/true);
  EXPECT_GE(ReportOn(&result), 0.85);
  EXPECT_LE(result.false_alarms, result.days);
}

// The nightly job is news here, in its country and perhaps in all events.
TEST(AnomalyEvaluationTest, DoesSoOnTheFirstDayToo) {
  Evaluation result = EvaluateSeeds(/*has_earlier_days=*/false);
  EXPECT_GE(ReportOn(&result), 0.85);
  EXPECT_LE(result.false_alarms, 3 * result.days);
}

// What a webhook gets from an alert on all series, in the steps [first, limit).
int CountMessages(const SeededTraffic::Series& all, std::size_t first, std::size_t limit) {
  const Alert alert{.name = "a",
                    .anomalies = AnomalySource{.bucket = "shop"},
                    .resolve_after_seconds = 300,
                    .url = "http://127.0.0.1:1/"};
  AlertState state;
  int messages = 0;
  for (std::size_t now = first; now < limit; now += kRound) {
    std::map<AlertLabels, AlertLabels> rows;
    for (std::size_t series = 0; series < all.size(); ++series) {
      for (const LevelChange& change : OngoingAt(all[series], now, /*has_earlier_days=*/true)) {
        const bool ends_new_events = series == SeededTraffic::kNewSeries && !change.rises();
        if (ends_new_events) continue;
        rows[{{"series", std::to_string(series)},
              {"measure", std::string(ToString(change.measure))},
              {"kind", change.rises() ? "up" : "down"}}]["start"] =
            std::to_string(change.first * kStep);
      }
    }
    AlertEvaluation evaluation;
    for (const auto& [labels, values] : rows) evaluation.rows.push_back({labels, values});
    Advance(alert, evaluation, now * kStep, &state);
    if (!NotificationOf(alert, state)) continue;
    ++messages;
    for (AlertChange& change : state.changes) change.is_stored = change.is_sent = true;
  }
  return messages;
}

TEST(AnomalyEvaluationTest, AnIncidentIsTwoMessages) {
  constexpr std::size_t kMinute = 60 / kStep;
  SeededTraffic traffic(1);
  std::map<int, int> incidents;  // by their messages
  int total = 0;
  // With 20 strikes, an incident hits nearly all countries.
  for (const auto& [incident, strikes] : {std::pair(Incident::kStep, 1),
                                          {Incident::kRamp, 1},
                                          {Incident::kSilence, 1},
                                          {Incident::kSegmentFails, 1},
                                          {Incident::kSlower, 1},
                                          {Incident::kSegmentFails, 20},
                                          {Incident::kSlower, 20}}) {
    for (std::size_t hour = 4; hour < 24; hour += 4 * SweepStride()) {
      SeededTraffic::Series series = traffic.series();
      const std::size_t first = 8 * kDay + hour * 60 * kMinute;
      for (int i = 0; i < strikes; ++i)
        traffic.Inject(incident, first, first + 10 * kMinute, &series);
      const int messages = CountMessages(series, first, first + 20 * kMinute);
      EXPECT_LE(messages, 2) << kIncidentNames.at(incident) << " at " << hour;
      ++incidents[messages];
      ++total;
    }
  }
  std::cout << fmt::format("incidents with two messages: {} of {}\n", incidents[2], total);
  EXPECT_GE(incidents[2], total - 2);
}

}  // namespace
}  // namespace carillon
