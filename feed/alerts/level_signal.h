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

// Counts and errors are taken to be Poisson variables, and the logarithms of durations normal ones.
// All evidence is a log-likelihood ratio, and is to be divided by Noise.
class LevelSignal {
 public:
  // `shape`, if not empty, has the weight of each step's count.
  LevelSignal(Measure measure, std::span<const StepTally> steps,
              std::span<const double> shape = {});

  // Returns the total of the steps in `range`, in constant time.
  LevelSample Sum(StepRange range) const;

  // How many times the level of `a` is that of `b`; may be infinite. 1 if either has no weight.
  double Ratio(const LevelSample& a, const LevelSample& b) const;
  // `level` multiplied by `ratio`.
  double Scaled(double level, double ratio) const;
  // The evidence that `a` and `b` have different levels.
  double Difference(const LevelSample& a, const LevelSample& b) const;

  // The log-likelihood ratio of one level against another, as a linear function of a sample's sum
  // and weight.
  struct Contrast {
    double per_sum = 0;
    double per_weight = 0;
    double Of(const LevelSample& one) const { return one.sum * per_sum + one.weight * per_weight; }
  };
  // Requires: `usual` is a result of TypicalLevel.
  Contrast ContrastOf(double level, double usual) const;

  // A robust estimate of the level in `range`, which ignores outliers. For counts and errors it is
  // above 0.
  double TypicalLevel(StepRange range) const;
  // How much more neighbouring blocks of `block` steps differ than the model expects: at least 1
  // for counts and errors, and the variance of one event for durations. nullopt: too few events.
  std::optional<double> Noise(StepRange range, std::size_t block) const;

 private:
  // Estimates the noise from adjacent steps, for bursty counts whose noise larger blocks can hide.
  double NoiseOfBursts(StepRange range) const;

  bool is_count_;
  bool is_logarithmic_;
  std::vector<LevelSample> before_;  // prefix sums of the steps
};

// The weights of counts that follow the daily rhythm: for each step, the median of the earlier
// days' smoothed counts, each relative to its mean. Empty: no day has enough events.
std::vector<double> DailyShape(const SeriesHistory& history);

}  // namespace carillon
