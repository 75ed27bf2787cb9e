#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "query/events/event_filter.h"

namespace carillon {

class JsonDocument;

// Appends an event as exactly one JSON value without a line end of any kind: the object itself, or
// a string if the event is no valid JSON object. `scratch` only saves allocations.
void AppendCheckedEvent(std::string_view event, JsonDocument* scratch, Bytes* out);

// Returns `events` with exactly one JSON value in each line, for a reader that counts lines and
// parses each. No line is empty, or holds a character that a reader might take for its end.
// nullopt: they are like that already.
std::optional<Bytes> CheckedLines(ByteSpan events);

// Filters and formats the events of a chunk for a reader. Threads: one caller at a time.
struct EventLines {
  std::shared_ptr<const EventFilter> where = {};  // null: all events
  // Wraps each event as {"epoch":1428415043,"key":"1428415043:1:cell0:WEB::chunk0","event":{...}}.
  // A line that is not an object becomes a JSON string.
  bool with_key = false;
  // With `with_key`, parses each event, so that no event can add a member or a line to the stream.
  bool checks_events = false;

  bool changes_nothing() const { return where == nullptr && !with_key; }
  // `key`: the chunk's key. INVALID_ARGUMENT: a field name in `where` is ambiguous.
  StatusOr<Bytes> Of(std::string_view key, Bytes events) const;
};

}  // namespace carillon
