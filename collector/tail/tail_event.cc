#include "collector/tail/tail_event.h"

#include "base/ingest/json_text.h"
#include "collector/dialects/native.h"
#include "collector/dialects/time_values.h"

namespace carillon {

bool LineReader::AddJson(std::string_view text, const LineOrigin& origin, SentEvents* events) {
  EventFields fields;
  if (!document_.Parse(text).ok()) return false;
  if (!ReadNativeEvent(document_.root(), &id_, &line_, &fields).ok()) return false;
  fields.stream = origin.stream;
  if (!fields.time_us.has_value()) fields.time_us = TimeOfText(origin.time);
  fields.id = origin.id;  // whatever the event calls itself: the position must be known again
  events->Add(fields);
  return true;
}

bool LineReader::Add(const FileLine& line, const LineOrigin& origin, SentEvents* events) {
  const bool is_json =
      origin.format == LineFormat::kJson || origin.format == LineFormat::kContainerJson;
  if (is_json && !line.cut && AddJson(line.text, origin, events)) return true;
  json_.clear();
  JsonObjectWriter writer(&json_);
  writer.AddText("message", line.text);
  writer.AddText("file", origin.path);
  writer.AddText("host", origin.host);
  if (!origin.output.empty()) writer.AddText("stream", origin.output);
  if (!origin.time.empty()) writer.AddText("timestamp", origin.time);
  if (line.cut) writer.Add("cut", "true");
  writer.End();
  events->Add({.stream = origin.stream,
               .id = origin.id,
               .time_us = TimeOfText(origin.time),
               .json = json_});
  return !is_json;
}

void LineReader::Add(LogEvent* event, const LineOrigin& origin, SentEvents* events) {
  LogEntry& entry = event->entry;
  entry.AddString(entry.Has("file") ? "agent_file" : "file", origin.path);
  entry.AddString(entry.Has("host") ? "agent_host" : "host", origin.host);
  if (event->cut) entry.fields += ",\"cut\":true";
  json_.clear();
  entry.AppendJson(&json_);
  events->Add({.stream = origin.stream, .id = origin.id, .time_us = event->time_us, .json = json_});
}

}  // namespace carillon
