#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "feed/alerts/alert_state.h"
#include "feed/alerts/anomaly_search.h"

// Keeps the rows of an alert on anomalies firing until their series have recovered. The search can
// lose a change for other reasons: a larger change explains it, its events have stopped, or it has
// lasted so long that it fills the baseline. Pure.
namespace carillon {

// After this time, a higher or lower event rate is the new baseline.
inline constexpr std::uint64_t kLongestRateChange = std::uint64_t{3} * 3600;
// After this time, any level is the new baseline, and a silent series counts as retired.
inline constexpr std::uint64_t kLongestAnomaly = std::uint64_t{7} * 86'400;

// Returns the label `series` of the rows of the series `name`.
std::string SeriesLabelOf(const std::string& name);

// Returns the rows that fire in `state` and are not among `found`, although `report` does not show
// their series near the row's baseline again. The newest come first.
std::vector<AlertRow> UnrecoveredRows(const AnomalyReport& report, const AlertState& state,
                                      const std::vector<AlertRow>& found);

}  // namespace carillon
