#pragma once

#include <optional>
#include <string>

#include "feed/alerts/alert_state.h"

// The JSON that an alert sends and stores (docs/using/ALERTS.md). Pure.
namespace carillon {

// The body of the request that is due after a round; nullopt: none is. It has all changes that are
// not sent yet. Alertmanager also gets each firing instance again, with a new end.
std::optional<std::string> NotificationOf(const Alert& alert, const AlertState& state);

// The event in kAlertHistoryBucket, as a line. Equal changes have equal bytes.
std::string HistoryEventOf(const Alert& alert, const AlertInstance& changed);

}  // namespace carillon
