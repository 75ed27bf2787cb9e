#pragma once

#include <optional>

#include "feed/alerts/alert_state.h"
#include "feed/alerts/anomaly_search.h"

// Finds that an anomaly has become much worse than it was when its row fired. A receiver notifies
// people only of a row with new labels, so the worse level is a further row. Pure.
namespace carillon {

// The name of the label that marks an alert's extra row for an anomaly that has become worse. Its
// value is "4x" or "16x", or "total" if the events have stopped or all fail.
inline constexpr char kWorseLabel[] = "worse";

// `row` is the row of `finding`, an ongoing change in `report`. If `row` fires in `state`, this
// adds the value `first_level` to it, the level at which it fired. Returns an additional row if the
// level of the last minute is much worse. That row keeps its worst label until the level is near
// `first_level` again.
std::optional<AlertRow> WorseRowOf(const AnomalyReport& report,
                                   const AnomalyReport::Finding& finding, const AlertState& state,
                                   AlertRow* row);

}  // namespace carillon
