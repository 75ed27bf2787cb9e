#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

// The spellings of log levels, in a field and in a line of text. event_meaning.h decides the level
// of a whole event. Pure. Threads: any.
namespace carillon {

// Trace counts as kDebug, notice as kInfo, and everything worse than an error as kError.
enum class EventLevel : std::uint8_t { kDebug, kInfo, kWarning, kError };

// "debug", "info", "warning", "error".
std::string_view NameOfLevel(EventLevel level);

// The level that the value of a level field names, such as "Error", "WRN", "E", or "ERROR+2".
// nullopt: the spelling is unknown, or a number.
std::optional<EventLevel> LevelOfName(std::string_view name);

enum class LevelScale : std::uint8_t {
  kPino,           // 10 to 60; also bunyan's
  kPython,         // 10 to 50
  kSyslog,         // 7 to 0
  kOpenTelemetry,  // 1 to 24
};
// nullopt: `digits` is no number of this scale.
std::optional<EventLevel> LevelOfNumber(std::string_view digits, LevelScale scale);

// The level that a logger has written into `line`, which has no colours and no newline. The first
// of these counts:
//
//   1. the first level in the line's header, which ends after a few ordinary words: a word in
//      capitals, a word of any case between brackets, bars, or tabs, or before a colon, a letter as
//      glog and logcat write it; or a key such as `level=`, anywhere in the line
//   2. a common level in capitals further on, or in any case directly behind the time
//
// The values of other keys, as in msg="ERROR", and the parts of paths and names never count.
std::optional<EventLevel> LevelOfLine(std::string_view line);
// The same without rule 2, which is a guess.
std::optional<EventLevel> StatedLevelOfLine(std::string_view line);

// Returns `text` without the escape sequences that colour it on a terminal. The result is `text`
// itself, or is held by `scratch`.
std::string_view WithoutColors(std::string_view text, std::string* scratch);

}  // namespace carillon
