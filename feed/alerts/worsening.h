#pragma once

#include <optional>

#include "feed/alerts/alert_state.h"
#include "feed/alerts/anomaly_search.h"

// Detects that an anomaly has become much worse since its row of the alert fired. Receivers such as
// Alertmanager notify people only of rows with new labels, so the alert reports the worsening as an
// additional row. Pure.
namespace carillon {

// The name of the label that marks an alert's extra row for an anomaly that has become worse. Its
// value is "4x" or "16x", or "total" if the events have stopped or all fail.
inline constexpr char kWorseLabel[] = "worse";

// `row` is the alert's row for `finding`, an ongoing anomaly in `report`. If `row` fires in
// `state`, this adds the value `first_level` to it: the event rate, error share, or duration at
// which it fired. Returns an additional row if that quantity was much worse in the last minute. The
// additional row keeps the worst value that its kWorseLabel has had, such as "16x", until the
// quantity is near `first_level` again.
std::optional<AlertRow> WorseRowOf(const AnomalyReport& report,
                                   const AnomalyReport::Finding& finding, const AlertState& state,
                                   AlertRow* row);

}  // namespace carillon
