#pragma once

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <cstdlib>
#include <numbers>
#include <numeric>
#include <span>
#include <sstream>
#include <vector>

#include "base/random.h"
#include "feed/alerts/anomalies.h"

// Traffic whose incidents are known, as the tallies that the node's queries would return.
namespace carillon {

// The seeds that CARILLON_ANOMALY_SEEDS=FIRST:COUNT names, or else 1 to `count`.
inline std::vector<std::uint64_t> TrafficSeeds(std::uint64_t count) {
  std::uint64_t first = 1;
  if (const char* const wanted = std::getenv("CARILLON_ANOMALY_SEEDS")) {
    char colon = 0;
    std::istringstream(wanted) >> first >> colon >> count;
  }
  std::vector<std::uint64_t> seeds(count);
  std::iota(seeds.begin(), seeds.end(), first);
  return seeds;
}

// The distributions are written out, because those of the standard library differ between versions.
class TrafficRandom {
 public:
  explicit TrafficRandom(std::uint64_t seed) : random_(seed) {}

  double Uniform(double low = 0, double high = 1) {
    return low + (high - low) * (static_cast<double>(random_.Next() >> 11) + 0.5) * 0x1p-53;
  }
  double LogUniform(double low, double high) { return low * std::pow(high / low, Uniform()); }
  double Normal() {
    const double radius = std::sqrt(-2 * std::log(Uniform()));
    return radius * std::cos(2 * std::numbers::pi * Uniform());
  }
  double Poisson(double mean) {
    if (mean > 50) return std::max(0.0, std::round(mean + std::sqrt(mean) * Normal()));
    int count = 0;
    double left = mean + std::log(Uniform());
    while (left > 0) {
      ++count;
      left += std::log(Uniform());
    }
    return count;
  }
  // One step of 15 s.
  StepTally Step(double rate, double error_share = 0.003, double duration = 80) {
    const double events = Poisson(rate * 15);
    return {.events = events,
            .rated = events,
            .errors = std::min(events, Poisson(events * error_share)),
            .timed = events,
            .log_duration = events * std::log(duration) + 0.8 * std::sqrt(events) * Normal()};
  }

 private:
  Random random_;
};

enum class Incident : std::uint8_t { kStep, kRamp, kSilence, kNewError, kSegmentFails, kSlower };

// Nine days of a shop with 8 countries, the largest with 37 % of the events and the smallest with
// 5 %. The mean is 20 to 200 events a second. Each country has its own time zone, and five times as
// many events at its peak as at night. The level differs by day, is lower on two days of the week,
// wanders by 7 % over minutes, and is 5 % noisier in each step than independent events are. A
// nightly job triples one country's events for ten minutes. Error shares and durations wander too,
// and durations grow with the load. Every two hours on average, one step has a burst of errors.
class SeededTraffic {
 public:
  static constexpr std::uint64_t kStep = 15;
  static constexpr std::size_t kDay = 86'400 / kStep;
  static constexpr std::size_t kCountries = 8;
  // The countries, a type of error that is new, and all events.
  static constexpr std::size_t kNewSeries = kCountries;
  static constexpr std::size_t kAll = kCountries + 1;
  using Series = std::vector<std::vector<StepTally>>;

  explicit SeededTraffic(std::uint64_t seed)
      : random_(seed), series_(kAll + 1, std::vector<StepTally>(9 * kDay)), means_(kCountries) {
    const double rate = random_.LogUniform(20, 200);
    const auto weekday = static_cast<std::size_t>(random_.Uniform(0, 7));
    for (std::size_t country = 0; country < kCountries; ++country) {
      MakeCountry(country, rate / 2.718 / static_cast<double>(country + 1), weekday);
    }
    AddUp(0, 9 * kDay, &series_);
  }

  // The last of the nine days is the one that is judged.
  const Series& series() const { return series_; }
  TrafficRandom& random() { return random_; }

  // Writes an incident into the steps [first, limit) of `series`. Returns the series that has it.
  std::size_t Inject(Incident incident, std::size_t first, std::size_t limit, Series* series) {
    const auto country = static_cast<std::size_t>(random_.Uniform(0, kCountries));
    const double size = random_.LogUniform(2, 5);
    const double factor = random_.Uniform() < 0.5 ? size : 1 / size;
    const double failing = random_.LogUniform(0.05, 0.5);
    const double new_rate = random_.LogUniform(0.2, 5);
    for (std::size_t at = first; at < limit; ++at) {
      Means means = means_[country][at];
      const double progress = std::min(1.0, static_cast<double>((at - first + 1) * kStep) / 600);
      if (incident == Incident::kStep) means.rate *= factor;
      if (incident == Incident::kRamp) means.rate *= 1 + (2 * size - 1) * progress;
      if (incident == Incident::kSilence) means.rate = 0;
      if (incident == Incident::kSegmentFails) means.errors = failing;
      if (incident == Incident::kSlower) means.duration *= size;
      if (incident == Incident::kNewError) {
        (*series)[kNewSeries][at] = random_.Step(new_rate, 1);
      } else {
        (*series)[country][at] = random_.Step(means.rate, means.errors, means.duration);
      }
    }
    AddUp(first, limit, series);
    return incident == Incident::kNewError ? kNewSeries : country;
  }

 private:
  struct Means {
    double rate = 0;
    double errors = 0;
    double duration = 0;
  };

  void MakeCountry(std::size_t country, double rate, std::size_t weekday) {
    const double zone = random_.Uniform(0, 0.3);
    const double errors = random_.LogUniform(0.001, 0.01);
    double wander[3] = {};
    double of_day = 1;
    double wanted_of_day = 1;
    for (std::size_t at = 0; at < 9 * kDay; ++at) {
      if (at % kDay == 0) {
        wanted_of_day =
            std::exp(0.1 * random_.Normal()) * ((at / kDay + weekday) % 7 < 2 ? 0.7 : 1);
      }
      of_day += (wanted_of_day - of_day) / 240;
      // It forgets within 5 minutes, and has a standard deviation of 1.
      for (double& one : wander) one = 0.95 * one + 0.312 * random_.Normal();
      const double angle = 2 * std::numbers::pi * (static_cast<double>(at) / kDay + zone);
      const double rhythm = 1 + 0.6 * std::sin(angle) + 0.15 * std::sin(2 * angle);
      const bool runs_job = country == 3 && at % kDay >= 480 && at % kDay < 520;
      const Means means{.rate = rate * rhythm * of_day * (runs_job ? 3 : 1) *
                                std::exp(0.07 * wander[0] + 0.05 * random_.Normal()),
                        .errors = errors * std::exp(0.2 * wander[1]),
                        .duration = 80 * (0.8 + 0.2 * rhythm) * std::exp(0.05 * wander[2])};
      means_[country].push_back(means);
      const bool has_burst = random_.Uniform() < 1.0 / 480 / kCountries;
      series_[country][at] =
          random_.Step(means.rate, has_burst ? 0.3 : means.errors, means.duration);
    }
  }

  static void AddUp(std::size_t first, std::size_t limit, Series* series) {
    for (std::size_t at = first; at < limit; ++at) {
      StepTally all;
      for (std::size_t one = 0; one < kAll; ++one) {
        const StepTally& step = (*series)[one][at];
        all.events += step.events;
        all.errors += step.errors;
        all.log_duration += step.log_duration;
      }
      all.rated = all.timed = all.events;
      (*series)[kAll][at] = all;
    }
  }

  TrafficRandom random_;
  Series series_;
  std::vector<std::vector<Means>> means_;
};

}  // namespace carillon
