#include "feed/alerts/worsening.h"

#include <algorithm>
#include <array>
#include <span>
#include <string>

namespace carillon {
namespace {

// The values of kWorseLabel, from the mildest on.
constexpr std::array<const char*, 3> kWorseStages = {"4x", "16x", "total"};
constexpr char kFirstLevelValue[] = "first_level";

struct RecentLevel {
  double level = 0;
  std::size_t first = 0;  // its first step
};

// The level of the last minute, or of as much more time as rare events need. nullopt: the change
// has too few events.
std::optional<RecentLevel> RecentLevelOf(std::span<const StepTally> steps,
                                         std::uint64_t step_seconds, const LevelChange& change,
                                         double first_level) {
  constexpr std::uint64_t kRecentSeconds = 60;
  constexpr double kEnoughEvents = 20;
  // The first step of a change can have events from before the change.
  const std::size_t first = std::min(steps.size(), change.first + (change.level > 0 ? 1 : 0));
  if (change.level > 0 && TotalOf(steps.subspan(first)).events < kEnoughEvents) return std::nullopt;
  StepTally sum;
  for (std::size_t at = steps.size(); at-- > first;) {
    sum.Add(steps[at]);
    const std::uint64_t seconds = (steps.size() - at) * step_seconds;
    const double evidence = change.measure == Measure::kErrors     ? sum.errors
                            : change.measure == Measure::kDuration ? sum.timed
                            : change.rises()                       ? sum.events
                                             : first_level * static_cast<double>(seconds);
    if (seconds < kRecentSeconds || evidence < kEnoughEvents) continue;
    const std::optional<double> level = LevelOfStep(sum, change.measure, seconds);
    if (level) return RecentLevel{.level = *level, .first = at};
  }
  return std::nullopt;
}

// How many of kWorseStages the level has reached.
std::size_t WorseStagesOf(const LevelChange& change, double first_level, double level) {
  constexpr double kNearlyAll = 0.95;
  constexpr double kFarFromAll = 0.6;
  const bool is_total = change.measure == Measure::kErrors
                            ? level >= kNearlyAll && first_level < kFarFromAll
                            : !change.rises() && level == 0;
  if (is_total) return kWorseStages.size();
  const double factor = change.rises() ? level / first_level : first_level / level;
  return factor >= 16 ? 2 : factor >= 4 ? 1 : 0;
}

const AlertInstance* InstanceWithLabels(const AlertState& state, const AlertLabels& labels) {
  const auto found = std::ranges::find_if(
      state.instances, [&](const AlertInstance& one) { return one.row.labels == labels; });
  return found == state.instances.end() ? nullptr : &*found;
}

}  // namespace

std::optional<AlertRow> WorseRowOf(const AnomalyReport& report,
                                   const AnomalyReport::Finding& finding, const AlertState& state,
                                   AlertRow* row) {
  const AlertInstance* const fired = InstanceWithLabels(state, row->labels);
  if (fired == nullptr || fired->phase != AlertPhase::kFiring) return std::nullopt;
  const double first_level =
      fired->row.Number(fired->row.values.contains(kFirstLevelValue) ? kFirstLevelValue : "level");
  row->values[kFirstLevelValue] = fmt::format("{:.4g}", first_level);
  const auto series =
      std::ranges::find(report.series, finding.series, &AnomalyReport::Series::name);
  if (series == report.series.end() || first_level <= 0) return std::nullopt;
  const std::optional<RecentLevel> recent =
      RecentLevelOf(series->arrived(), report.window.step, finding.change, first_level);
  if (!recent) return std::nullopt;

  const std::size_t reached = WorseStagesOf(finding.change, first_level, recent->level);
  if (reached == 0) return std::nullopt;
  AlertRow worse = *row;
  worse.values["level"] = fmt::format("{:.4g}", recent->level);
  worse.values["start"] = std::to_string(report.SecondOf(recent->first));
  // A row of this stage or of a worse one stays, so that an improvement is no news.
  for (std::size_t stage = kWorseStages.size(); stage >= reached; --stage) {
    worse.labels[kWorseLabel] = kWorseStages[stage - 1];
    const AlertInstance* const known = InstanceWithLabels(state, worse.labels);
    if (known == nullptr) continue;
    worse.values["start"] = std::to_string(known->row.Start());
    const std::optional<double> level =
        report.LevelOf(report.StepsSince(*series, known->row.Start()), finding.change.measure);
    worse.values["level"] = fmt::format("{:.4g}", level.value_or(recent->level));
    break;
  }
  return worse;
}

}  // namespace carillon
