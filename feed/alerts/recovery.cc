#include "feed/alerts/recovery.h"

#include <algorithm>
#include <optional>
#include <span>

#include "base/text/utf8.h"
#include "feed/alerts/worsening.h"

namespace carillon {
namespace {

Measure MeasureOfRow(const AlertRow& row) {
  for (const Measure measure : kMeasures) {
    if (ToString(measure) == row.Label("measure")) return measure;
  }
  return Measure::kCount;
}

// The evaluated steps since the row's start. Empty if the report lacks the row's series.
std::span<const StepTally> StepsOfRow(const AnomalyReport& report, const AlertRow& row) {
  const std::string label = row.Label("series");
  for (const AnomalyReport::Series& one : report.series) {
    if ((one.name ? SeriesLabelOf(*one.name) : "") == label)
      return report.StepsSince(one, row.Start());
  }
  return {};
}

// The last minute of `steps`, or as much more as is needed to tell the row's level from its
// baseline.
std::span<const StepTally> DecisiveSteps(std::span<const StepTally> steps,
                                         std::uint64_t step_seconds, const AlertRow& row) {
  constexpr double kMinSeconds = 60;
  constexpr double kMaxSeconds = 900;
  constexpr double kEnoughEvents = 20;
  const Measure measure = MeasureOfRow(row);
  const double higher = std::max(row.Number("level"), row.Number("usual"));
  StepTally sum;
  for (std::size_t count = 1; count < steps.size(); ++count) {
    sum.Add(steps[steps.size() - count]);
    const auto seconds = static_cast<double>(count * step_seconds);
    const double expected = measure == Measure::kDuration ? sum.timed
                            : measure == Measure::kErrors ? higher * sum.events
                                                          : higher * seconds;
    if (seconds >= (expected >= kEnoughEvents ? kMinSeconds : kMaxSeconds))
      return steps.last(count);
  }
  return steps;
}

// Whether `level` still counts as a change, and is not much nearer to the baseline than the row's.
bool IsStillChanged(const AlertRow& row, double level, std::uint64_t age) {
  constexpr double kShareOfExcess = 0.25;
  const Measure measure = MeasureOfRow(row);
  const double usual = row.Number("usual");
  const bool falls = row.Label("kind") == "down";
  if (falls && level < kSilentRatio * usual) return true;
  if (measure == Measure::kCount && (age > kLongestRateChange || usual == 0)) return false;
  // The row's baseline does not follow the daily rhythm, so half of the way back is enough. The
  // search reports a fall that remains.
  if (falls)
    return level * LeastRatioOf(measure) <= usual && 2 * level < usual + row.Number("level");
  return level >= LeastRatioOf(measure) * usual &&
         level - usual > kShareOfExcess * (row.Number("level") - usual);
}

// Whether the alert knows that the events of the row's series, or all events, are missing.
bool LacksEvents(const AlertRow& row, const AlertState& state) {
  return std::ranges::any_of(state.instances, [&](const AlertInstance& one) {
    const std::string series = one.row.Label("series");
    return one.row.Label("kind") == "down" && (series.empty() || series == row.Label("series"));
  });
}

bool IsUnrecovered(const AnomalyReport& report, const AlertState& state,
                   const AlertInstance& instance) {
  const AlertRow& row = instance.row;
  const std::uint64_t age = report.window.to - std::min(report.window.to, instance.active_at);
  if (age > kLongestAnomaly && (row.labels.contains("series") || !row.IsOutage())) return false;
  const auto steps = StepsOfRow(report, row);
  const std::optional<double> level =
      report.LevelOf(DecisiveSteps(steps, report.window.step, row), MeasureOfRow(row));
  if (level) return IsStillChanged(row, *level, age);
  // A dead service has no errors. But a series that ends without an alarm, as that of a release
  // that was rolled back, takes its rows with it.
  return instance.last_seen_at == 0 && LacksEvents(row, state);
}

bool HasWorseRow(const std::vector<AlertRow>& rows, const AlertLabels& of_change) {
  return std::ranges::any_of(rows, [&](const AlertRow& row) {
    AlertLabels labels = row.labels;
    return labels.erase(kWorseLabel) > 0 && labels == of_change;
  });
}

}  // namespace

std::string SeriesLabelOf(const std::string& name) {
  return name.empty() ? "(empty)" : RepairUtf8(name);
}

std::vector<AlertRow> UnrecoveredRows(const AnomalyReport& report, const AlertState& state,
                                      const std::vector<AlertRow>& found) {
  const auto has = [](const std::vector<AlertRow>& rows, const AlertLabels& labels) {
    return std::ranges::find(rows, labels, &AlertRow::labels) != rows.end();
  };
  std::vector<AlertRow> kept;
  for (const AlertInstance& instance : state.instances) {
    AlertLabels labels = instance.row.labels;
    if (instance.phase != AlertPhase::kFiring || instance.is_failure() || has(found, labels))
      continue;
    // A row of a worsening stays with the first row of its change, which precedes it, and beside
    // the row of a later stage.
    const bool stays =
        labels.erase(kWorseLabel) > 0
            ? instance.last_seen_at == 0 && (has(kept, labels) || HasWorseRow(found, labels))
            : IsUnrecovered(report, state, instance);
    if (!stays) continue;
    AlertRow& row = kept.emplace_back(instance.row);
    const auto level = report.LevelOf(StepsOfRow(report, row), MeasureOfRow(row));
    if (level) row.values["level"] = fmt::format("{:.4g}", *level);
  }
  std::ranges::reverse(kept);
  return kept;
}

}  // namespace carillon
