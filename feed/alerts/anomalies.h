#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

// Finds lasting changes of level in a series of events, for the dashboard and for alerts.
// docs/design/0025-alerts.md explains the method. Pure.
namespace carillon {

// The counts and sums of a series' events in one step, which is a time interval of fixed length.
struct StepTally {
  double events = 0;
  double rated = 0;  // the events for which it is known whether they are errors
  double errors = 0;
  double timed = 0;         // those with a duration
  double log_duration = 0;  // the sum of the natural logarithms of their durations
};

struct SeriesHistory {
  std::uint64_t step_seconds = 0;  // at least 1
  // Complete steps, oldest first. The steps before `first` provide the baseline.
  std::span<const StepTally> steps;
  std::size_t first = 0;
  // The same times of day on earlier days. Each has at least as many steps.
  std::vector<std::span<const StepTally>> earlier_days = {};
};

enum class Measure : std::uint8_t {
  kCount,     // events a second
  kErrors,    // their share, from 0 to 1
  kDuration,  // the geometric mean
};
inline constexpr std::array kMeasures = {Measure::kCount, Measure::kErrors, Measure::kDuration};
// Returns the measure's name: "count", "errors", or "duration".
std::string_view ToString(Measure measure);

// The level of one step, in the unit of the measure. nullopt: it has no events or no durations.
std::optional<double> LevelOfStep(const StepTally& step, Measure measure,
                                  std::uint64_t step_seconds);

struct LevelChange {
  // Only counts go down: fewer errors and shorter durations are not reported.
  enum class Kind : std::uint8_t { kUp, kDown, kSilent, kNew };

  Measure measure = Measure::kCount;
  Kind kind = Kind::kUp;
  std::size_t first = 0;  // the steps [first, limit)
  std::size_t limit = 0;
  bool is_ongoing = false;
  bool began_earlier = false;  // before the first step; only earlier days show the change
  double usual = 0;            // the baseline, in the unit of the measure
  double level = 0;
  double score = 0;  // the logarithm of the likelihood ratio, in units of the series' own noise

  bool rises() const { return kind == Kind::kUp || kind == Kind::kNew; }
};
// Returns the name that reports use: "up", "down", "silent", or "new".
std::string_view ToString(LevelChange::Kind kind);

// The 10th to 90th percentile of the steps' levels in the 30 minutes before a change, widened to
// include `change.usual`. If no step precedes the change, both bounds are `change.usual`.
struct UsualBand {
  double low = 0;
  double high = 0;
};
UsualBand UsualBandOf(std::span<const StepTally> steps, std::uint64_t step_seconds,
                      const LevelChange& change);

struct SeriesVerdict {
  std::vector<LevelChange> changes;  // those that reach beyond the step `first` of the history
  // For each Measure: why it was not evaluated. Empty: it was, and `changes` has all its changes.
  std::array<std::string_view, kMeasures.size()> not_judged = {};
  std::optional<double> usual_rate;  // events a second
};

// Finds the lasting changes in the event rate, error share, and duration of one series.
// Cost: linear in the time steps of all days in `history`, for all but contrived series.
SeriesVerdict JudgeSeries(const SeriesHistory& history);

}  // namespace carillon
