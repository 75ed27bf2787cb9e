#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/time/clock.h"
#include "feed/alerts/alert.h"
#include "feed/alerts/run_query.h"

// Decides how long after their own time events arrive. An event arrives at its `_received`, which a
// collector sets. Without that field, a span arrives at its end, and any other event at once. Pure,
// except for the queries.
namespace carillon {

// Events that are later than this count as missing.
inline constexpr std::uint64_t kMaxLateSeconds = 900;

// The events of one series that arrived within one minute.
struct ArrivalMinute {
  double events = 0;
  double delay = 0;         // nine of ten arrived within so many seconds
  double longest_span = 0;  // in seconds
};
// For each series, the minutes in which events arrived, newest first. nullopt: the unnamed events.
using Arrivals = std::map<std::optional<std::string>, std::vector<ArrivalMinute>>;

// Returns the query for the recent arrivals of `source`. `name` is the SQL of a series' name.
std::string ArrivalsSql(const AnomalySource& source, std::string_view name, std::uint64_t now);
// Reads the result of ArrivalsSql.
Arrivals ArrivalsOf(const sql::Result& result);

// Returns within how many seconds most events of `series` usually arrive, at most kMaxLateSeconds.
// `series` is nullopt for all events together. Each minute of arrival has one vote, so a backlog
// does not count, however many events it has.
std::uint64_t LateSecondsOf(const Arrivals& arrivals, const std::optional<std::string>& series);

// Returns a warning if events of the last hour meet the WHERE of `alert`, but arrived after its
// time range had passed them. The warning names the --delay that sees them. Empty: none were found,
// or the alert does not read a single bucket or type. Errors: those of `run`; CANCELLED after a
// second on `clock`, because advice must not hold up an alert.
StatusOr<std::string> MissedEventsWarning(const Alert& alert, std::uint64_t now, const Clock& clock,
                                          const RunQuery& run, QueryCaller caller);

}  // namespace carillon
