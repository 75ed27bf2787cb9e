#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/ingest/event_level.h"

// The names under which loggers write the parts of an EventMeaning. Pure. Threads: any.
namespace carillon {

// The members of an event that hold its message, the best first. A message may be a line of JSON.
inline constexpr auto kMessageMembers = std::to_array<std::string_view>(
    {"message", "msg", "body", "log", "@m", "@mt", "@message", "short_message", "RenderedMessage",
     "MessageTemplate", "textPayload"});

enum class FieldRole : std::uint8_t {
  kLevelName,
  kLevelNumber,
  kPriority,      // facility * 8 + severity, of syslog
  kImpliedLevel,  // a logger that writes this field leaves out the level "info"
  kMessage,
  kException,   // counts only if its value is a stack trace
  kExceptions,  // an array of objects with `type` and `value`
  kSpanStart,   // seconds since 1970; the field `beside` has the end
  kLoggerMark,  // loggers write it, and the events of a product do not
  kDuration,
  kTraceId,
  kTraceParent,  // of W3C's Trace Context
  kHttpStatus,
};

struct MeaningField {
  std::string_view path;  // a dot is a nested object, or a part of a key
  FieldRole role = FieldRole::kLevelName;
  std::string_view beside = {};  // the field counts only in an event that also has this one
  bool is_exact = false;         // case and punctuation matter
  bool is_outermost = false;     // the field does not count within a group such as `attributes`
  bool is_of_transport = false;  // a level that counts only if the line itself states none
  LevelScale scale = LevelScale::kPino;  // of kLevelNumber
  double unit_ms = 0;                    // of kDuration; 0: only a value such as "12ms" counts
  std::size_t rank = 0;                  // of two fields with one role, the lower counts
};

// All that is known of a name.
struct MeaningName {
  std::vector<MeaningField> fields;
  bool is_prefix = false;  // it begins a path, as `log` does in log.level
  bool is_group = false;   // loggers put a program's own fields into this object
};

// Appends the letters, digits, and @ of `name` in lower case: "Trace_ID" becomes "traceid".
void AppendPlainName(std::string_view name, std::string* plain);
// `plain` is the result of AppendPlainName for each key of a path. Null: the name is unknown.
const MeaningName* FindMeaningName(const std::string& plain);

}  // namespace carillon
