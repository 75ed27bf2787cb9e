#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "query/values/value.h"

// Normalizes the string escapes and the spaces of a JSON object or array. Numbers and the order of
// members stay as they are. Pure; threads: any, at once.
namespace carillon::sql {

// The default is the *normal* style: no spaces, and escapes only for quotes, backslashes, and
// control characters.
struct JsonStyle {
  bool has_escapes = true;  // false: strings are decoded, so the text may be no JSON
  bool has_spaces = false;  // behind colons and commas
};

// Rewrites the spaces and string escapes of a JSON object or array as `style` says. The result
// points into `json` or `buffer`. Text that is not an object or array is returned unchanged.
std::string_view Restyle(std::string_view json, JsonStyle style, std::string* buffer);

// Returns a JSON object or array without spaces and needless escapes; the text may be stored in
// `scratch`. Returns any other value unchanged.
Value NormalJson(const Value& value, Scratch* scratch);

// Parses `json` into the value that a field with this JSON has. Its string points into `json` or
// `scratch`. nullopt: invalid JSON.
std::optional<Value> ValueOfJson(std::string_view json, Scratch* scratch);

// Returns an object or array without spaces and needless escapes, as NormalJson does. If the text
// had to be rewritten, it also keeps the original JSON in memory right after the returned text,
// with its size in Value::integer, so that AsStored can return the original.
Value NormalField(const Value& value, Scratch* scratch);
// Returns a field with the original JSON text of its event. Requires: `field` still points to the
// text that NormalField returned, not to a copy of it, as the values from EventReader and from
// column files do.
inline Value AsStored(const Value& field) {
  if (field.kind != Kind::kJson || field.integer == 0) return field;
  return Value::Json(
      {field.text.data() + field.text.size(), static_cast<std::size_t>(field.integer)});
}

}  // namespace carillon::sql
