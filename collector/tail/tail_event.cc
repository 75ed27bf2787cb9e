#include "collector/tail/tail_event.h"

#include <cstdlib>

#include "base/ingest/event_fields.h"
#include "base/ingest/json_text.h"
#include "base/ingest/written_time.h"
#include "base/time/event_time.h"

namespace carillon {
namespace {

void AddContainerNames(JsonValue event, const ContainerNames& names, JsonObjectWriter* writer) {
  if (!names.pod_namespace.empty()) AddOrigin(event, kOriginNamespace, names.pod_namespace, writer);
  if (!names.pod.empty()) AddOrigin(event, kOriginPod, names.pod, writer);
  if (!names.container.empty()) AddOrigin(event, kOriginContainer, names.container, writer);
}

// A line reaches its runtime within this time.
constexpr std::int64_t kMaxLineDelayUs = 60 * kSecondUs;

struct LineTime {
  std::optional<std::int64_t> us;
  TimeOrigin origin = TimeOrigin::kGuessed;
};

// `us` is known to be the time at which the line was written.
LineTime TimeOfWriting(std::optional<std::int64_t> us) {
  return {us, OriginOfClockTime(us)};
}

// Any other field, such as `date`, may mean something else, and a guess must not cost a line.
bool NamesTimeOfWriting(const TimeField& field, JsonValue event) {
  const std::string_view name = field.member.name.Written();
  return IsStatedTime(field) || ((name == "ts" || name == "@t") && IsLogLine(event));
}

// Chooses between the time in a line and the time that a container's runtime has recorded.
LineTime ChooseTime(std::optional<std::int64_t> own_us, bool is_stated, std::int64_t recorded_us) {
  const bool is_near = own_us.has_value() && std::abs(*own_us - recorded_us) <= kMaxLineDelayUs;
  return TimeOfWriting(is_stated || is_near ? own_us : std::optional(recorded_us));
}

TimeOrigin OriginInFile(TimeOrigin origin, const LineOrigin& line) {
  return origin == TimeOrigin::kStated && line.is_new ? TimeOrigin::kOfNewLine : origin;
}

bool LacksZone(std::string_view time) {
  const std::optional<WrittenTime> written = ScanWholeTime(time);
  return written && !written->offset_seconds && written->zone_name.empty();
}

}  // namespace

std::int64_t LineReader::InZoneOfPresent(std::int64_t local_us, const LineOrigin& origin) {
  constexpr std::int64_t kZoneStepUs = 15 * 60 * kSecondUs;
  constexpr std::int64_t kMaxZoneErrorUs = 26 * 3600 * kSecondUs;
  constexpr std::int64_t kToleranceUs = 20 * kSecondUs;
  if (!origin.present_us) return local_us;
  const std::int64_t off_us = *origin.present_us - local_us;
  const std::int64_t steps = (off_us + (off_us < 0 ? -kZoneStepUs : kZoneStepUs) / 2) / kZoneStepUs;
  const std::int64_t error_us = steps * kZoneStepUs;
  if (steps == 0 || std::abs(error_us) > kMaxZoneErrorUs ||
      std::abs(off_us - error_us) > kToleranceUs) {
    return local_us;
  }
  zone_error_seconds_ = error_us / kSecondUs;
  return local_us + error_us;
}

void AddOrigin(JsonValue event, std::string_view name, std::string_view value,
               JsonObjectWriter* writer) {
  if (!event[name].exists()) {
    writer->AddText(name, value);
    return;
  }
  const std::string other = std::string("_agent").append(name);
  if (!event[other].exists()) writer->AddText(other, value);
}

LineResult LineReader::AddJson(const StreamLine& line, const LineOrigin& origin,
                               SentEvents* events) {
  if (!document_.Parse(line.text).ok()) return LineResult::kNoJson;
  const JsonValue event = document_.root();
  if (!event.IsObject() || event.height() > kMaxEventDepth) return LineResult::kNoJson;
  std::optional<std::int64_t> own_us;
  const std::optional<TimeField> field = FindTimeField(event);
  if (field.has_value() && !field->time.is_local) {
    own_us = field->time.time_us;
  } else if (field.has_value() && origin.local_times != nullptr) {
    own_us = origin.local_times->Read(field->member.value.Text(&time_))
                 .value_or(line.time_us.value_or(field->time.time_us));
    own_us = InZoneOfPresent(*own_us, origin);
  } else if (field.has_value() && !line.time_us.has_value()) {
    own_us = field->time.time_us;
  }
  const bool is_stated = field.has_value() && IsStatedTime(*field) && own_us >= kLeastClockTimeUs;
  LineTime time{own_us};
  if (line.time_us.has_value()) {
    time = ChooseTime(own_us, is_stated, *line.time_us);
  } else if (field.has_value() && NamesTimeOfWriting(*field, event)) {
    time = TimeOfWriting(own_us);
  }
  json_.clear();
  JsonObjectWriter writer(&json_);
  writer.AddMembersOf(event);
  AddOrigin(event, kOriginFile, origin.path, &writer);
  AddOrigin(event, kOriginHost, origin.host, &writer);
  if (!line.stream.empty()) AddOrigin(event, kOriginStream, line.stream, &writer);
  AddContainerNames(event, origin.names, &writer);
  writer.End();
  // The id is the position, whatever the event calls itself.
  events->Add({.stream = origin.stream,
               .id = origin.id,
               .time_us = time.us,
               .json = json_,
               .time_origin = OriginInFile(time.origin, origin)});
  return LineResult::kRead;
}

LineResult LineReader::Add(const StreamLine& line, const LineOrigin& origin, SentEvents* events) {
  const bool is_json = IsOfJson(origin.format);
  if (is_json && !line.cut) {
    const LineResult result = AddJson(line, origin, events);
    if (result != LineResult::kNoJson) return result;
  }
  json_.clear();
  JsonObjectWriter writer(&json_);
  writer.AddText("message", line.text);
  writer.AddText("file", origin.path);
  writer.AddText("host", origin.host);
  if (!line.stream.empty()) writer.AddText("stream", line.stream);
  if (!line.time.empty()) writer.AddText("timestamp", line.time);
  AddContainerNames(JsonValue(), origin.names, &writer);
  if (line.cut) writer.Add("cut", "true");
  writer.End();
  events->Add({.stream = origin.stream,
               .id = origin.id,
               .time_us = line.time_us,
               .json = json_,
               .time_origin = OriginInFile(OriginOfClockTime(line.time_us), origin)});
  return is_json ? LineResult::kNoJson : LineResult::kRead;
}

void LineReader::Add(LogEvent* event, const LineOrigin& origin, SentEvents* events) {
  LogEntry& entry = event->entry;
  entry.AddString(entry.Has("file") ? "agent_file" : "file", origin.path);
  entry.AddString(entry.Has("host") ? "agent_host" : "host", origin.host);
  if (event->cut) entry.fields += ",\"cut\":true";
  json_.clear();
  entry.AppendJson(&json_);
  LineTime time = TimeOfWriting(event->time_us);
  const bool is_off =
      time.us && origin.present_us && std::abs(*time.us - *origin.present_us) > kMaxLineDelayUs;
  if (is_off && LacksZone(entry.time)) time.us = InZoneOfPresent(*time.us, origin);
  events->Add({.stream = origin.stream,
               .id = origin.id,
               .time_us = time.us,
               .json = json_,
               .time_origin = OriginInFile(time.origin, origin)});
}

}  // namespace carillon
