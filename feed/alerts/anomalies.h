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

  void Add(const StepTally& other);
};
StepTally TotalOf(std::span<const StepTally> steps);

struct SeriesHistory {
  std::uint64_t step_seconds = 0;  // at least 1
  // The totals of consecutive time intervals of `step_seconds` that have ended, oldest first. The
  // intervals before the index `first` provide the baseline.
  std::span<const StepTally> steps;
  std::size_t first = 0;
  // The same time intervals as `steps`, but on earlier days. Each day has at least as many elements
  // as `steps`.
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

// Returns the events per second, the error share, or the geometric mean of the durations in one
// time interval, as `measure` chooses. nullopt: the interval has no events for an error share, or
// no durations for a mean.
std::optional<double> LevelOfStep(const StepTally& step, Measure measure,
                                  std::uint64_t step_seconds);

// Returns the factor by which `measure` must differ from its baseline to count as changed.
double LeastRatioOf(Measure measure);

// A series is silent below this share of its baseline rate.
inline constexpr double kSilentRatio = 0.05;

struct LevelChange {
  // The direction of a change. kSilent: the event rate fell below 5 % of its baseline. kNew: a rise
  // from a baseline of 0. A fall is reported only for the event rate, not for errors or durations.
  enum class Kind : std::uint8_t { kUp, kDown, kSilent, kNew };

  Measure measure = Measure::kCount;
  Kind kind = Kind::kUp;
  std::size_t first = 0;  // the steps [first, limit)
  std::size_t limit = 0;
  bool is_ongoing = false;
  bool began_earlier = false;  // before the first step; only earlier days show the change
  double usual = 0;            // the baseline, in the unit of the measure
  double level = 0;            // of all steps [first, limit) together
  double score = 0;  // the logarithm of the likelihood ratio, in units of the series' own noise

  bool rises() const { return kind == Kind::kUp || kind == Kind::kNew; }
};
// Returns the name that reports use: "up", "down", "silent", or "new".
std::string_view ToString(LevelChange::Kind kind);

// The range in which a series normally moved before a change: the 10th to 90th percentile of its
// values, one for each time interval, in the 30 minutes before the change. The range is widened to
// include the baseline `change.usual`. If no interval precedes the change, both bounds are the
// baseline.
struct UsualBand {
  double low = 0;
  double high = 0;
};
UsualBand UsualBandOf(std::span<const StepTally> steps, std::uint64_t step_seconds,
                      const LevelChange& change);

struct SeriesVerdict {
  std::vector<LevelChange> changes;  // those that reach beyond the step `first` of the history
  // For each Measure (event rate, error share, duration): the reason why it was not evaluated.
  // Empty: it was evaluated, and `changes` has all its changes.
  std::array<std::string_view, kMeasures.size()> not_judged = {};
  std::optional<double> usual_rate;  // events a second
};

// Finds the lasting changes in the event rate, error share, and duration of one series.
// Cost: linear in the time steps of all days in `history`, for all but contrived series.
SeriesVerdict JudgeSeries(const SeriesHistory& history);

}  // namespace carillon
