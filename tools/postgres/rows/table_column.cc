#include "tools/postgres/rows/table_column.h"

#include <algorithm>
#include <iterator>

namespace carillon::postgres {

std::string ColumnNameOf(std::string_view path) {
  if (path == "type" || path == "subtype") return "";  // events are filed under them
  constexpr std::string_view kTaken[] = {"time", "epoch", "dc", "cell", "type", "subtype", "event"};
  std::string name = PlainName(path);
  const bool is_taken = std::find(std::begin(kTaken), std::end(kTaken), name) != std::end(kTaken);
  return is_taken ? "event_" + name : name;
}

std::string_view ColumnTypeOf(const FieldSurvey::Field& field) {
  std::set<std::string> kinds = field.kinds;
  kinds.erase("null");
  if (kinds.empty()) return "";
  if (kinds.contains("list") || kinds.contains("object")) return "jsonb";
  if (kinds.size() > 1 || field.has_other_text) return "text";
  if (field.has_instant) return "timestamptz";
  if (field.has_local_time) return "timestamp";
  if (field.has_date) return "date";
  if (kinds.contains("text")) return "text";
  if (field.has_large_integer && !field.has_fraction) return "numeric";
  if (kinds.contains("boolean")) return "boolean";
  return field.has_fraction ? "double precision" : "bigint";
}

}  // namespace carillon::postgres
