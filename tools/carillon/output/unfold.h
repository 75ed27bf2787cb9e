#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/status.h"
#include "query/events/defined_meaning.h"
#include "tools/carillon/output/output.h"

// Makes strings of several lines, such as tracebacks, readable on a terminal:
//
//   {"level":"error","message":"KeyError: 'sku' …"}
//       message:
//       | Traceback (most recent call last):
//       |   File "cart.py", line 7, in add
//       | KeyError: 'sku'
namespace carillon {

// Returns the line that names the exception in a stack trace (base/ingest/stack_trace.h). For any
// other text, returns the first line. Pure.
std::string_view HeadlineOf(std::string_view text);

// Returns `value` with each multi-line string shortened to one line (HeadlineOf), and appends the
// full strings to `below`, under their field names. `value` is the value of the field `name`:
// either plain text, or JSON, which is searched recursively, also for JSON inside its strings.
// Pure.
std::string Unfold(std::string_view name, std::string_view value, std::string* below);

// Prints events, one JSON object a line. Errors: those of Output. Threads: one caller at a time.
class EventOutput {
 public:
  // If `unfolds` is true, log lines are printed as text (FormatLogLine), and strings of several
  // lines below their event (Unfold). Otherwise events are printed unchanged.
  // `find_definitions` is called for the first such line, and may be null.
  EventOutput(Output* out, bool unfolds,
              std::function<LogColumnDefinitions()> find_definitions = {})
      : out_(out), unfolds_(unfolds), find_definitions_(std::move(find_definitions)) {}

  // Prints `events`, which must consist of whole lines of the chunk `key`.
  Status Write(std::string_view events, const ChunkKey& key = {}) const;
  // Prints one event, given without its newline.
  Status WriteLine(std::string_view event, const ChunkKey& key = {}) const;

 private:
  Output* const out_;
  const bool unfolds_;
  const std::function<LogColumnDefinitions()> find_definitions_;
  mutable std::optional<DefinedMeaning> defined_;
};

}  // namespace carillon
