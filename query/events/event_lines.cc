#include "query/events/event_lines.h"

#include <utility>

#include "base/chunk/chunk_codec.h"
#include "base/ingest/json_document.h"
#include "base/text/json_writer.h"

namespace carillon {

void AppendCheckedEvent(std::string_view event, JsonDocument* scratch, Bytes* out) {
  if (scratch->Parse(event).ok() && scratch->root().IsObject()) {
    scratch->root().AppendLine(out);
  } else {
    AppendJsonString(event, out);
  }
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
