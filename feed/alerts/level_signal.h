#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

#include "feed/alerts/anomalies.h"

// The statistics of one measure of a series, on which JudgeSeries builds. Pure.
namespace carillon {

// The steps [first, limit).
struct StepRange {
  std::size_t first = 0;
  std::size_t limit = 0;
  std::size_t size() const { return limit - first; }
};

// A sum and what it is divided by: events and steps, errors and events, or the logarithms of
// durations and their number.
struct LevelSample {
  double sum = 0;
  double weight = 0;

  double level() const { return weight > 0 ? sum / weight : 0; }
  void Add(const LevelSample& other) {
    sum += other.sum;
    weight += other.weight;
  }
};

// Statistical tests for a change in one measure of a time series. Counts and errors are modelled as
// Poisson variables, and the logarithms of durations as normal ones. The tests return
// log-likelihood ratios, which the caller divides by Noise() to allow for the series' own variance.
class LevelSignal {
 public:
  // `shape`, if not empty, has the expected relative event count of each step (see DailyShape).
  // Counts are then measured against it, so that the daily rhythm does not look like a change.
  LevelSignal(Measure measure, std::span<const StepTally> steps,
              std::span<const double> shape = {});

  // Returns the total of the steps in `range`, in constant time.
  LevelSample Sum(StepRange range) const;

  // How many times the level of `a` is that of `b`; may be infinite. 1 if either has no weight.
  double Ratio(const LevelSample& a, const LevelSample& b) const;
  // `level` multiplied by `ratio`.
  double Scaled(double level, double ratio) const;
  // Returns the log-likelihood ratio that `a` and `b` have different levels instead of the same.
  double Difference(const LevelSample& a, const LevelSample& b) const;

  // The log-likelihood ratio of one level against another, as a linear function of a sample's sum
  // and weight.
  struct Contrast {
    double per_sum = 0;
    double per_weight = 0;
    double Of(const LevelSample& one) const { return one.sum * per_sum + one.weight * per_weight; }
  };
  // Returns the log-likelihood ratio of `level` against the baseline `usual`, as a function to
  // apply to samples. Requires: `usual` is a result of TypicalLevel.
  Contrast ContrastOf(double level, double usual) const;

  // A robust estimate of the level in `range`, which ignores outliers. For counts and errors it is
  // above 0.
  double TypicalLevel(StepRange range) const;
  // Estimates the series' noise in `range` from the differences between neighbouring blocks of
  // `block` steps. For counts and errors it is the variance relative to a Poisson variable's, and
  // at least 1; for durations, the variance of one event's logarithm. nullopt: too few events.
  std::optional<double> Noise(StepRange range, std::size_t block) const;

 private:
  // Estimates the noise from adjacent steps, for bursty counts whose noise larger blocks can hide.
  double NoiseOfBursts(StepRange range) const;

  bool is_count_;
  bool is_logarithmic_;
  std::vector<LevelSample> before_;  // prefix sums of the steps
};

// Returns the expected relative event count of each step, from the daily rhythm: the median of the
// earlier days' smoothed counts at that time of day, each divided by its day's mean. Empty: no day
// has enough events.
std::vector<double> DailyShape(const SeriesHistory& history);

}  // namespace carillon
