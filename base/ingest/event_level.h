#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ingest/json_document.h"

// The level of an event, and whether the event is an error. One table of fields and spellings
// serves both C++ and SQL. It knows:
//
//   names    error, ERR, Warning, SEVERE, ... in level, severity, log.level, levelname, and others
//   letters  those of glog and logcat
//   numbers  those of pino and bunyan, syslog, journald, and OpenTelemetry
//   text     without such a field: a level in the message, which may be JSON, logfmt, or a line
//            with ERROR or [error] near its start; or else a status of 5xx
//
// Pure. Threads: any.
namespace carillon {

// Trace counts as kDebug, notice as kInfo, and everything worse than an error as kError.
enum class EventLevel : std::uint8_t { kDebug, kInfo, kWarning, kError };

// "debug", "info", "warning", "error".
std::string_view NameOfLevel(EventLevel level);

// Returns the event's log level. nullopt: the event has none, or one of an unknown spelling. Cost:
// a pass over the event's JSON members for each field name that is tried. So use it to display
// events, not while ingesting them.
std::optional<EventLevel> LevelOfEvent(JsonValue event);
// Whether the event has a top-level field for its log level, whatever the value. Cost: one pass
// over the event's JSON members.
bool HasLevelField(JsonValue event);
// Whether the level is kError, or the HTTP status is 5xx.
bool IsErrorEvent(JsonValue event);

// LevelOfEvent as an SQL expression, whose value is "debug", "info", "warning", "error", or null.
const std::string& EventLevelSql();
// IsErrorEvent as an SQL condition. It is null for an event with neither a level nor an HTTP
// status. This expression and EventLevelSql name fields that most buckets lack, so the caller must
// drop the query's warnings about those fields.
const std::string& ErrorEventSql();

}  // namespace carillon
