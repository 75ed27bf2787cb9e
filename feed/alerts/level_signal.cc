#include "feed/alerts/level_signal.h"

#include <algorithm>
#include <cmath>
#include <limits>

namespace carillon {
namespace {

// Requires: not empty. Reorders `values`.
double MedianOf(std::vector<double>* values) {
  const auto middle = values->begin() + static_cast<std::ptrdiff_t>(values->size() / 2);
  std::nth_element(values->begin(), middle, values->end());
  if (values->size() % 2 == 1) return *middle;
  return (*middle + *std::max_element(values->begin(), middle)) / 2;
}

LevelSample SampleOfStep(Measure measure, const StepTally& step, double shape) {
  switch (measure) {
    case Measure::kCount:
      return {.sum = step.events, .weight = shape};
    case Measure::kErrors:
      return {.sum = step.errors, .weight = step.events};
    case Measure::kDuration:
      return {.sum = step.log_duration, .weight = step.timed};
  }
  return {};
}

}  // namespace

LevelSignal::LevelSignal(Measure measure, std::span<const StepTally> steps,
                         std::span<const double> shape)
    : is_count_(measure == Measure::kCount),
      is_logarithmic_(measure == Measure::kDuration),
      before_(steps.size() + 1) {
  for (std::size_t i = 0; i < steps.size(); ++i) {
    before_[i + 1] = before_[i];
    before_[i + 1].Add(SampleOfStep(measure, steps[i], shape.empty() ? 1 : shape[i]));
  }
}

LevelSample LevelSignal::Sum(StepRange range) const {
  return {.sum = before_[range.limit].sum - before_[range.first].sum,
          .weight = before_[range.limit].weight - before_[range.first].weight};
}

double LevelSignal::Ratio(const LevelSample& a, const LevelSample& b) const {
  if (a.weight <= 0 || b.weight <= 0) return 1;
  if (is_logarithmic_) return std::exp(a.level() - b.level());
  if (b.sum > 0) return a.level() / b.level();
  return a.sum > 0 ? std::numeric_limits<double>::infinity() : 1;
}

double LevelSignal::Scaled(double level, double ratio) const {
  return is_logarithmic_ ? level + std::log(ratio) : level * ratio;
}

double LevelSignal::Difference(const LevelSample& a, const LevelSample& b) const {
  if (a.weight <= 0 || b.weight <= 0) return 0;
  if (is_logarithmic_) {
    const double distance = a.level() - b.level();
    return distance * distance / (2 / a.weight + 2 / b.weight);
  }
  const double common = (a.sum + b.sum) / (a.weight + b.weight);
  const auto term = [&](const LevelSample& one) {
    return one.sum > 0 ? one.sum * std::log(one.level() / common) : 0;
  };
  return term(a) + term(b);
}

LevelSignal::Contrast LevelSignal::ContrastOf(double level, double usual) const {
  // One stray event does not end a silence.
  constexpr double kLeastRatio = 0.01;
  if (is_logarithmic_) {
    return {.per_sum = level - usual, .per_weight = (usual * usual - level * level) / 2};
  }
  level = std::max(level, usual * kLeastRatio);
  return {.per_sum = std::log(level / usual), .per_weight = usual - level};
}

double LevelSignal::TypicalLevel(StepRange range) const {
  constexpr std::size_t kBlocks = 11;
  std::vector<LevelSample> blocks;
  std::vector<double> levels;
  for (std::size_t i = 0; i < kBlocks; ++i) {
    const LevelSample block = Sum({.first = range.first + range.size() * i / kBlocks,
                                   .limit = range.first + range.size() * (i + 1) / kBlocks});
    if (block.weight <= 0) continue;
    blocks.push_back(block);
    levels.push_back(block.level());
  }
  const double median = levels.empty() ? 0 : MedianOf(&levels);
  if (is_logarithmic_) return median;
  // The median of rare events is too low, so it only selects the blocks whose mean is taken.
  LevelSample typical;
  for (const LevelSample& block : blocks) {
    const double expected = median * block.weight;
    if (std::abs(block.sum - expected) <= expected / 3 + 3 * std::sqrt(expected + 1)) {
      typical.Add(block);
    }
  }
  const double half_an_event = 0.5 / std::max(Sum(range).weight, 1.0);
  return std::max(typical.weight > 0 ? typical.level() : median, half_an_event);
}

std::optional<double> LevelSignal::Noise(StepRange range, std::size_t block) const {
  constexpr std::size_t kLeastPairs = 4;
  constexpr double kMedianOfChiSquare = 0.455;
  constexpr double kOutlier = 9;  // three standard deviations
  const double least = is_logarithmic_ ? 0.01 : 1;
  std::vector<double> squares;
  LevelSample previous;
  for (std::size_t first = range.first; first + block <= range.limit; first += block) {
    const LevelSample one = Sum({.first = first, .limit = first + block});
    if (one.weight <= 0) continue;
    if (previous.weight > 0) squares.push_back(2 * Difference(previous, one));
    previous = one;
  }
  if (squares.size() < kLeastPairs) return std::nullopt;
  const double most = kOutlier * std::max(least, MedianOf(&squares) / kMedianOfChiSquare);
  double sum = 0;
  for (const double square : squares) sum += std::min(square, most);
  return std::max(
      {least, sum / static_cast<double>(squares.size()), is_count_ ? NoiseOfBursts(range) : 0});
}

// Steps without events on both sides are left out. A single rare event then counts 0.7.
double LevelSignal::NoiseOfBursts(StepRange range) const {
  constexpr std::size_t kLeastPairs = 6;
  std::vector<double> differences;
  for (std::size_t at = range.first; at + 1 < range.limit; ++at) {
    const LevelSample one = Sum({.first = at, .limit = at + 1});
    const LevelSample next = Sum({.first = at + 1, .limit = at + 2});
    if (one.sum + next.sum > 0) differences.push_back(Difference(one, next));
  }
  return differences.size() < kLeastPairs ? 0 : MedianOf(&differences);
}

std::vector<double> DailyShape(const SeriesHistory& history) {
  // Each count is the mean of about so many events, and of at least so many seconds on each side.
  constexpr double kEvents = 400;
  constexpr std::uint64_t kLeastRadiusSeconds = 600;
  const std::size_t size = history.steps.size();
  std::vector<std::vector<double>> days;
  for (const std::span<const StepTally> steps : history.earlier_days) {
    const LevelSignal day(Measure::kCount, steps.first(size));
    const LevelSample all = day.Sum({.first = 0, .limit = size});
    if (all.sum < kEvents) continue;
    const std::size_t radius = std::max(static_cast<std::size_t>(kEvents / 2 / all.level()),
                                        kLeastRadiusSeconds / history.step_seconds);
    std::vector<double>& shape = days.emplace_back(size);
    for (std::size_t i = 0; i < size; ++i) {
      const LevelSample near =
          day.Sum({.first = i - std::min(i, radius), .limit = std::min(size, i + radius + 1)});
      shape[i] = (near.sum + 1) / near.weight / all.level();
    }
  }
  std::vector<double> shape(days.empty() ? 0 : size);
  std::vector<double> values(days.size());
  for (std::size_t i = 0; i < shape.size(); ++i) {
    for (std::size_t day = 0; day < days.size(); ++day) values[day] = days[day][i];
    shape[i] = MedianOf(&values);
  }
  return shape;
}

}  // namespace carillon
