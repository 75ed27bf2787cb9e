#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ingest/json_document.h"
#include "base/status.h"

// The rules of POST /v1/events for one event, on a node and on a collector
// (docs/using/SENDING.md, "Fields"). Pure. Threads: any.
namespace carillon {

inline constexpr std::size_t kMaxEventDepth = 64;

// The JSON members that decide an event's time, type, and subtype. A member that the event lacks is
// a JsonValue that does not exist.
struct NativeFields {
  JsonValue timestamp;
  JsonValue at_timestamp;  // "@timestamp"
  JsonValue time;
  JsonValue type;
  JsonValue subtype;
};
// Finds the JSON members that decide the event's time, type, and subtype. Cost: one pass over the
// members.
NativeFields NativeFieldsOf(JsonValue event);

struct NativeTime {
  std::optional<std::int64_t> time_us;  // since 1970; nullopt: the event has none
  // The time was guessed (GuessTimeOfSentEvent). The sender may not have meant it as the event's
  // time, so a time out of range does not reject the event.
  bool is_guess = false;
};

// INVALID_ARGUMENT: the event is no object or nested too deeply, or `type` or `subtype` is an
// object or an array.
Status CheckEventShape(JsonValue event, const NativeFields& fields);
// Checks the same, and returns the event's own time.
StatusOr<NativeTime> CheckNativeEvent(JsonValue event, const NativeFields& fields);

// Whether the event has a `timestamp` that is neither a time nor null.
bool HasUnreadableTimestamp(const NativeFields& fields);
// The warning that `events` events were stored under their time of arrival. `why` says what is
// wrong with their time.
std::string WarningOfReplacedTimes(std::size_t events, std::string_view why);
inline constexpr std::string_view kTimeIsUnreadable = "cannot be read";
// The warning that `events` events were stored under a guess that is far (kFarGuessUs) in the past.
std::string WarningOfFarGuesses(std::size_t events);

// The time, type, and subtype under which an event is stored, spelled as in a chunk key.
struct EventFiling {
  std::int64_t time_us = 0;
  std::string_view type;
  std::string_view subtype;
};

// Appends `line`, a JSON event on one line, to `out` without its closing brace. If the event lacks
// `timestamp`, `type`, or `subtype`, appends that member with the value from `filing` (but no empty
// `subtype`). The caller may add JSON members, each after a comma, and closes the object.
void AppendOpenEvent(std::string_view line, const NativeFields& fields, const EventFiling& filing,
                     std::string* out);

// Appends a time as seconds, with a fraction if it has one. A time before 1970 becomes 0.
void AppendEventSeconds(std::int64_t time_us, std::string* out);

}  // namespace carillon
