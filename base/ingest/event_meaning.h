#pragma once

#include <memory>
#include <optional>
#include <string>

#include "base/ingest/event_level.h"
#include "base/ingest/json_document.h"

// What an event means as a log line, however its logger spells it. This is the only implementation
// of SQL's `_level` and its siblings (docs/reference/SQL.md, "Columns of log lines"). Column files
// store the results, so raise the rule's number in query/events/log_columns.cc when a release
// changes any of them. Pure.
namespace carillon {

struct EventMeaning {
  // The first of these: kError for an HTTP status of 5xx; a level field; the level that the message
  // states; the priority of syslog; kError for a stack trace or a panic.
  std::optional<EventLevel> level;
  std::optional<std::string> message;  // without colours; of a stack trace, its exception
  std::optional<double> duration_ms;   // only if the unit is known
  std::optional<std::string> trace_id;
  std::optional<int> http_status;
};

// Reads the fields of an event, then those of a message that is JSON or has key=value pairs, and
// then the message's text. Threads: one caller at a time.
class MeaningReader {
 public:
  MeaningReader();
  ~MeaningReader();
  MeaningReader(const MeaningReader&) = delete;
  MeaningReader& operator=(const MeaningReader&) = delete;

  // The result is valid until the next call. Cost: a pass over the members and over the message, so
  // it is not for the path on which events are ingested.
  const EventMeaning& Read(JsonValue event);

 private:
  class State;
  std::unique_ptr<State> state_;
};

}  // namespace carillon
