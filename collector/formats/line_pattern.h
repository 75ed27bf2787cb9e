#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "collector/formats/time_reader.h"

// Parses log lines into events with regular expressions. Pure.
namespace carillon {

// A multi-line log entry takes no further lines once it has this many bytes.
inline constexpr std::size_t kMaxEntryBytes = 64 << 10;

// A line of a log, taken apart, with the lines that continue it.
struct LogEntry {
  std::string time;     // as written; empty: none
  std::string fields;   // members of a JSON object, separated by commas
  std::string message;  // any bytes
  // The next two fields record guesses made in parsing the line, so that the caller can warn.
  bool has_stray_text = false;  // some text is no key=value pair; the message is the whole line
  std::vector<std::pair<std::string, std::string>> padded_numbers;  // names and values such as 1.10

  void Clear();
  bool Has(std::string_view name) const;
  // Adds a field whose value is a string. Bytes that are not UTF-8 become U+FFFD.
  void AddString(std::string_view name, std::string_view value);
  // Adds a line to the message, such as one of a stack trace.
  void Continue(std::string_view line);
  // Clears the entry except for its time, and makes `line` its message.
  void Restart(std::string_view line);
  // Appends the event: the fields, and "message" unless it is empty.
  void AppendJson(std::string* json) const;
};

enum class LineFit : std::uint8_t {
  kMatches,
  kHasOnlyTime,  // it does not match, but begins with a time
  kContinues,    // it belongs to the line before
};

// A regular expression (RE2) that matches from the start of a line. Each named group becomes a
// field, unless it is empty or "-". A value that is a valid number becomes a number; in a built-in
// pattern, only if the group is in kNumberGroups. Some group names have a special meaning:
//
//   time      the event's time; the text of a group `date`, if there is one, is put before it
//   message   always a string
//   pairs     key=value pairs as in logfmt, each of which becomes a field
//   rest      text that has no better name
//
// A pattern with one of the last three must match the whole line. Otherwise the whole line is the
// message, so no text is lost. Outside of any group, %{TIME} stands for the first time that
// SizeOfTime finds at the start of a word, and with which the rest of the pattern matches.
//
// Cheap to copy. Threads: any. Cost: linear in the line.
class LinePattern {
 public:
  // Compiles `text`, which is the name of a built-in pattern, or a regular expression with a named
  // group or %{TIME}. INVALID_ARGUMENT: it is neither.
  static StatusOr<LinePattern> Parse(std::string_view text);
  // The built-in pattern that best fits these lines of a file; nullopt: none fits.
  static std::optional<LinePattern> Choose(std::span<const std::string_view> lines,
                                           const TimeFormat& format);
  // The names of the built-in patterns, as a list for messages: "access, alb, ...".
  static std::string KnownNames();

  // Parses `line` into `entry`, replacing its content. If the result is kContinues (the line
  // belongs to the previous entry), `entry` is unspecified. The fields named in `strings` are never
  // converted to numbers, except in an access log.
  LineFit Read(std::string_view line, const TimeFormat& format, LogEntry* entry,
               std::span<const std::string> strings = {}) const;

  // The name of the built-in pattern; empty for a user's own expression.
  std::string_view name() const;
  // The event type for the lines that this pattern parses: "access" or "log".
  std::string_view type() const;

 private:
  class Compiled;
  explicit LinePattern(std::shared_ptr<const Compiled> compiled) : compiled_(std::move(compiled)) {}
  static const std::vector<LinePattern>& Known();

  std::shared_ptr<const Compiled> compiled_;
};

}  // namespace carillon
