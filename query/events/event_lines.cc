#include "query/events/event_lines.h"

#include <utility>

#include <absl/strings/str_replace.h>

#include "base/chunk/chunk_codec.h"
#include "base/ingest/json_document.h"
#include "base/text/json_writer.h"

namespace carillon {

void AppendCheckedEvent(std::string_view event, JsonDocument* scratch, Bytes* out) {
  const std::size_t begin = out->size();
  if (scratch->Parse(event).ok() && scratch->root().IsObject()) {
    scratch->root().AppendLine(out);
  } else {
    AppendJsonString(event, out);
  }
  if (EndsLinesOnlyAtNewlines(event)) return;
  const Bytes line = out->substr(begin);
  out->resize(begin);
  *out += absl::StrReplaceAll(line, {{"\u2028", R"(\u2028)"}, {"\u2029", R"(\u2029)"}});
}

std::optional<Bytes> CheckedLines(ByteSpan events) {
  JsonDocument document;
  std::size_t checked = 0;
  ForEachEvent(events, [&](std::string_view event) {
    if (!document.Parse(event).ok() || !document.root().IsObject()) return false;
    checked += event.size() + 1;
    return true;
  });
  if (checked == events.size() && events.ends_with('\n') && EndsLinesOnlyAtNewlines(events)) {
    return std::nullopt;
  }
  Bytes lines;
  ForEachEvent(events, [&](std::string_view event) {
    AppendCheckedEvent(event, &document, &lines);
    lines += '\n';
    return true;
  });
  return lines;
}

StatusOr<Bytes> EventLines::Of(std::string_view key, Bytes events) const {
  if (changes_nothing()) return events;
  ASSIGN_OR_RETURN(const ChunkKey chunk, ParseChunkKey(key));
  if (where != nullptr) {
    ASSIGN_OR_RETURN(events, where->Choose(chunk, events));
  }
  if (!with_key) return events;
  const std::string head = fmt::format(R"({{"epoch":{},"key":"{}","event":)", chunk.epoch, key);
  Bytes lines;
  JsonDocument document;
  ForEachEvent(events, [&](std::string_view event) {
    const bool is_object = event.starts_with('{') && event.ends_with('}');
    lines += head;
    if (checks_events) {
      AppendCheckedEvent(event, &document, &lines);
    } else if (is_object) {
      lines += event;
    } else {
      AppendJsonString(event, &lines);
    }
    lines += "}\n";
    return true;
  });
  return lines;
}

}  // namespace carillon
