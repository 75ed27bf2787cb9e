#pragma once

#include <optional>
#include <string>

#include "feed/alerts/alert_state.h"

// The JSON that an alert sends and stores (docs/using/ALERTS.md). Pure.
namespace carillon {

// Returns the body of the notification to send after an evaluation; nullopt: none is due. For a
// webhook it has all phase changes that are not sent yet. For Alertmanager it has the newest unsent
// change of each row, and repeats each firing row with a later end time, so that the row does not
// expire there. A muted alert sends no change: it only repeats the rows that Alertmanager has,
// because Alertmanager would report an expired row as resolved.
std::optional<std::string> NotificationOf(const Alert& alert, const AlertState& state);

// Returns the event for kAlertHistoryBucket that records a row's change of phase, such as from
// pending to firing, as a line of JSON. The same change always gives the same bytes.
std::string HistoryEventOf(const Alert& alert, const AlertInstance& changed);

}  // namespace carillon
