#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "query/values/value.h"

// JSON numbers that a double does not hold exactly, or not at all. Pure.
namespace carillon::sql {

// For text that NumberOf refuses: returns 0 if the number underflows a double, and null if it
// overflows. nullopt: the text is not a number.
std::optional<Value> NumberBeyondDouble(std::string_view text);

// The null that stands for a JSON number too large for a double. It is marked, so that a caller of
// EventReader can tell it from other nulls (IsOverflow) and warn.
inline Value OverflowNull() {
  Value value;
  value.text = "overflow";
  return value;
}
inline bool IsOverflow(const Value& value) {
  return value.is_null() && !value.text.empty();
}
// The warning that the field `path` has a number too large for a double, which is read as null. If
// `path` is empty, the warning says "a value" instead of naming a field.
std::string OverflowWarning(std::span<const std::string> path);

// The integer that `text` says, without any rounding: "12.0" and "1.2e1" are 12. nullopt: it is no
// number, has a fraction, or needs more than 64 bits.
std::optional<std::int64_t> ExactIntegerOf(std::string_view text);

// Returns the number at `path` exactly as it is written in the JSON of `event`. The path is matched
// like a quoted name in SQL: case counts, and a.b also finds the key "a.b". Empty: the event has no
// such field. Cost: scans all JSON that precedes the number.
std::string_view SpellingOfNumber(std::string_view event, std::span<const std::string> path);

}  // namespace carillon::sql
