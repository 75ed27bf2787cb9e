#include "query/events/defined_meaning.h"

#include <optional>

#include "base/ingest/line_request.h"
#include "query/compute.h"
#include "query/parser/log_definitions.h"

namespace carillon {
namespace {

// The text of the query's only value for `event`.
std::optional<std::string> TextOfOnlyValue(const sql::Query& query, const ChunkKey& key,
                                           std::string_view event) {
  sql::Partial partial(&query, {});
  if (!sql::Scan(&query, &partial).Add(key, event).ok()) return std::nullopt;
  const StatusOr<sql::Result> result = partial.Finish();
  if (!result.ok() || result->rows.empty() || result->rows[0][0].is_null()) return std::nullopt;
  std::string text;
  sql::AppendText(result->rows[0][0], &text);
  return text;
}

}  // namespace

DefinedMeaning::DefinedMeaning(const LogColumnDefinitions& definitions) {
  for (const auto& [name, definition] : definitions) {
    queries_[name] = sql::QueryOfLogColumn(name, definition).value_or(nullptr);
  }
}

void DefinedMeaning::Apply(const ChunkKey& key, std::string_view event,
                           EventMeaning* meaning) const {
  for (const auto& [name, query] : queries_) {
    const std::optional<std::string> text =
        query == nullptr ? std::nullopt : TextOfOnlyValue(*query, key, event);
    if (name == "_level") meaning->level = LevelOfName(text.value_or(""));
    if (name == "_message") meaning->message = text;
    if (name == "_duration_ms") meaning->duration_ms = MillisecondsOfValue(text.value_or(""), 1);
    if (name == "_trace_id") meaning->trace_id = text;
    if (name == "_http_status") meaning->http_status = HttpStatusOfText(text.value_or(""));
  }
}

}  // namespace carillon
