#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/ingest/event_meaning.h"
#include "base/ingest/json_document.h"
#include "query/events/event_reader.h"

// The columns that give the meaning of a log line (base/ingest/event_meaning.h), such as `_level`.
// A plan has such a column as a field with a reserved name, which EventReader computes. So column
// files, caches, and views treat it like any field. The reserved name has the number of the rule:
// a column file that was built by another rule lacks the column, and gets it again. Pure.
namespace carillon::sql {

enum class LogColumn : std::uint8_t { kLevel, kMessage, kDurationMs, kTraceId, kHttpStatus };

// True for an error, false for any other log line or request, and null for other events.
inline constexpr char kIsErrorSql[] = "coalesce(_level = 'error', _http_status >= 500)";

// The reserved path if `written` names such a column in a query; otherwise `written`.
FieldPath ResolveLogColumn(FieldPath written);
// The column that has the reserved path `parts`, also by an earlier rule. nullopt: it is the path
// of an ordinary field.
std::optional<LogColumn> LogColumnAt(std::span<const std::string> parts);
// The reverse of ResolveLogColumn. An event's own field at the result wins over the computed value.
FieldPath OwnFieldOf(FieldPath path);

// Computes the columns of one event at a time. Threads: one caller at a time.
class LogColumnReader {
 public:
  // `event` outlives the calls of Get for it.
  void Begin(std::string_view event) {
    event_ = event;
    meaning_ = nullptr;
  }
  // The first call for an event parses it. A string is valid until the next Begin.
  Value Get(LogColumn column);

 private:
  std::string_view event_;
  JsonDocument document_;
  MeaningReader reader_;
  const EventMeaning* meaning_ = nullptr;
};

}  // namespace carillon::sql
