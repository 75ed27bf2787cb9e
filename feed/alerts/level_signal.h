#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

#include "feed/alerts/anomalies.h"

// The statistics with which JudgeSeries finds changes in one quantity of a time series: its event
// rate, error share, or duration. Pure.
namespace carillon {

// The indexes [first, limit) into a time series, which has one element for each interval (step).
struct StepRange {
  std::size_t first = 0;
  std::size_t limit = 0;
  std::size_t size() const { return limit - first; }
};

// The level of a series over some time, as the fraction sum / weight. For the event rate that is
// events / time intervals; for the error share, errors / events; for durations, the sum of their
// logarithms / their number.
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

  // Returns the total of the time intervals in `range`, in constant time.
  LevelSample Sum(StepRange range) const;

  // Returns the event rate, error share, or mean duration of `a` divided by that of `b`; the result
  // may be infinite. Returns 1 if either sample is empty (its `weight` is 0).
  double Ratio(const LevelSample& a, const LevelSample& b) const;
  // Returns `level`, a result of LevelSample::level(), scaled by the factor `ratio`. The level of
  // durations is a logarithm, so log(ratio) is added to it.
  double Scaled(double level, double ratio) const;
  // Returns the log-likelihood ratio that the samples `a` and `b` have different levels (event
  // rates, error shares, or durations) instead of the same.
  double Difference(const LevelSample& a, const LevelSample& b) const;

  // Measures whether a LevelSample fits one level of a series, such as an event rate, better than
  // another. Of() returns the log-likelihood ratio, which is linear in the sample's sum and weight.
  struct Contrast {
    double per_sum = 0;
    double per_weight = 0;
    double Of(const LevelSample& one) const { return one.sum * per_sum + one.weight * per_weight; }
  };
  // Returns the log-likelihood ratio of `level` against the baseline `usual`, as a function to
  // apply to samples. Requires: `usual` is a result of TypicalLevel.
  Contrast ContrastOf(double level, double usual) const;

  // Estimates the series' normal level (event count, error share, or logarithm of the duration) in
  // `range`, and ignores outliers. For event counts and error shares the result is above 0.
  double TypicalLevel(StepRange range) const;
  // Estimates the series' noise in `range` from the differences between neighbouring blocks of
  // `block` time intervals each. For event and error counts the noise is the variance relative to a
  // Poisson variable's, and at least 1; for durations, the variance of the logarithm of one event's
  // duration. nullopt: too few events.
  std::optional<double> Noise(StepRange range, std::size_t block) const;

 private:
  // Estimates the noise of event counts from the differences between adjacent time intervals.
  // Noise() compares blocks of several intervals, in which short bursts can average out.
  double NoiseOfBursts(StepRange range) const;

  bool is_count_;
  bool is_logarithmic_;
  std::vector<LevelSample> before_;  // prefix sums of the steps
};

// Returns the expected relative event count of each time interval (step) of `history`, from the
// daily rhythm: the median of the earlier days' smoothed counts at that time of day, each divided
// by that day's mean count over the same steps. Empty: no earlier day has enough events.
std::vector<double> DailyShape(const SeriesHistory& history);

}  // namespace carillon
