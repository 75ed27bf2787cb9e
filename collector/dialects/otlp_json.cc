// OTLP/JSON: opentelemetry.io/docs/specs/otlp, "JSON Protobuf Encoding".
#include <algorithm>
#include <charconv>
#include <span>

#include "base/text/ascii.h"
#include "collector/dialects/otlp_event.h"
#include "collector/dialects/otlp_span.h"
#include "collector/dialects/time_values.h"

namespace carillon {
namespace {

bool IsInteger(std::string_view text) {
  if (text.starts_with('-')) text.remove_prefix(1);
  return !text.empty() && text.size() <= 19 && (text[0] != '0' || text.size() == 1) &&
         std::all_of(text.begin(), text.end(), [](char c) { return c >= '0' && c <= '9'; });
}

constexpr std::string_view kValueKinds[] = {"stringValue", "boolValue",  "intValue",
                                            "doubleValue", "arrayValue", "kvlistValue",
                                            "bytesValue"};

std::size_t AppendPairs(JsonValue pairs, std::size_t level, std::string* out);

// The member that says what an AnyValue is. What has another name is of a later version, and is
// passed over.
JsonMember KnownValue(JsonValue any) {
  JsonMember found;
  for (const JsonMember member : any.members()) {
    const std::string_view name = member.name.Written();
    const bool known =
        std::find(std::begin(kValueKinds), std::end(kValueKinds), name) != std::end(kValueKinds);
    if (known && member.value.type() != JsonType::kNull) found = member;
  }
  return found;
}

// Appends an AnyValue as plain JSON; returns how deep it is: 0 a scalar. Stops below
// kMaxOtlpLevels, where it is too deep already.
std::size_t AppendAny(JsonValue any, std::size_t level, std::string* out) {
  const JsonMember member = KnownValue(any);
  const std::string_view kind = member.name.Written();
  const JsonValue value = member.value;
  if (level > kMaxOtlpLevels) {
    out->append("null");
    return 0;
  }
  if (kind == "kvlistValue") return AppendPairs(value["values"], level, out);
  if (kind == "arrayValue") {
    std::size_t below = 0;
    out->push_back('[');
    for (const JsonValue item : value["values"].items()) {
      if (out->back() != '[') out->push_back(',');
      below = std::max(below, AppendAny(item, level + 1, out));
    }
    out->push_back(']');
    return below + 1;
  }
  if (kind == "intValue" && IsInteger(value.Written())) {
    out->append(value.Written());
  } else if (value.IsObject() || value.IsArray() || !value.exists()) {
    out->append("null");
  } else {
    out->append(value.raw());
  }
  return 0;
}

std::size_t AppendPairs(JsonValue pairs, std::size_t level, std::string* out) {
  std::size_t below = 0;
  out->push_back('{');
  bool first = true;
  for (const JsonValue pair : pairs.items()) {
    const JsonValue key = pair["key"];
    if (!key.IsString()) continue;
    if (!first) out->push_back(',');
    first = false;
    out->append(key.raw());
    out->push_back(':');
    below = std::max(below, AppendAny(pair["value"], level + 1, out));
  }
  out->push_back('}');
  return below + 1;
}

std::string TextAttribute(JsonValue attributes, std::string_view name) {
  for (const JsonValue pair : attributes.items()) {
    if (pair["key"].Text() == name) return pair["value"]["stringValue"].Text();
  }
  return {};
}

// An id of bytes in hexadecimal, in the case that protobuf's have here: whatever its exporter, a
// trace has one name.
std::string HexId(JsonValue id) {
  std::string text = id.Text();
  for (char& c : text) {
    if (c >= 'A' && c <= 'F') c = static_cast<char>(c | 0x20);
  }
  return text;
}

// A number without a sign, as digits or as a text of them; 0: none, or too large.
template <typename Number>
Number Unsigned(JsonValue value) {
  const std::string_view digits = value.Written();
  Number number = 0;
  const auto result = std::from_chars(digits.data(), digits.data() + digits.size(), number);
  return result.ec == std::errc() && result.ptr == digits.data() + digits.size() ? number : 0;
}

// Raises `levels` to how deep it is.
std::string ScopeOf(JsonValue scope, std::size_t* levels) {
  std::string out;
  JsonObjectWriter writer(&out);
  for (const std::string_view name : {"name", "version"}) {
    const std::string text = scope[name].Text();
    if (!text.empty()) writer.AddText(name, text);
  }
  if (const JsonValue attributes = scope["attributes"]; attributes.size() > 0) {
    *levels = std::max(*levels, 1 + AppendPairs(attributes, 2, writer.Begin("attributes")));
  }
  writer.End();
  return out;
}

void ReadRecord(JsonValue json, OtlpRecord* record) {
  record->Clear();
  for (const std::string_view name : {"timeUnixNano", "observedTimeUnixNano"}) {
    const auto time = TimeOfNumber(json[name].Written(), TimeUnit::kNanoseconds);
    if (!record->time_us && time.value_or(0) != 0) record->time_us = time;
  }
  if (Unsigned<std::uint64_t>(json["timeUnixNano"]) != 0) {
    record->observed_ns = Unsigned<std::uint64_t>(json["observedTimeUnixNano"]);
  }
  record->flags = Unsigned<std::uint32_t>(json["flags"]);
  record->dropped_attributes = Unsigned<std::uint32_t>(json["droppedAttributesCount"]);
  const JsonValue attributes = json["attributes"];
  if (json["body"].IsObject()) record->levels = AppendAny(json["body"], 1, &record->body);
  record->levels = std::max(record->levels, AppendPairs(attributes, 1, &record->attributes));
  record->severity_text = json["severityText"].Text();
  const std::string_view number = json["severityNumber"].Written();
  if (number.size() <= 2 && IsInteger(number))
    record->severity_number = std::stoi(std::string(number));
  record->event_name = json["eventName"].Text();
  record->trace_id = HexId(json["traceId"]);
  record->span_id = HexId(json["spanId"]);
  record->id = TextAttribute(attributes, "log.record.uid");
}

// `name` of `parent`: an array, or not there. INVALID_ARGUMENT: something else.
StatusOr<JsonValue> List(JsonValue parent, std::string_view name) {
  const JsonValue list = parent[name];
  if (list.exists() && !list.IsArray() && list.type() != JsonType::kNull) {
    return InvalidArgument("{}: want an array", name);
  }
  return list;
}

// The protocol wants a number, but protobuf's own JSON has a name such as SPAN_KIND_SERVER.
std::size_t EnumOf(JsonValue value, std::span<const std::string_view> names) {
  std::string name(value.Written().substr(value.Written().rfind('_') + 1));
  for (char& c : name) c = AsciiLower(c);
  const auto found = std::find(names.begin(), names.end(), name);
  return found == names.end() ? Unsigned<std::size_t>(value)
                              : static_cast<std::size_t>(found - names.begin());
}

// Raises `levels` to how deep its attributes are, which have `above` further levels above them.
OtlpSpanPart ReadSpanPart(JsonValue json, std::size_t above, std::size_t* levels) {
  OtlpSpanPart part{.name = json["name"].Text(),
                    .time_ns = Unsigned<std::uint64_t>(json["timeUnixNano"]),
                    .trace_id = HexId(json["traceId"]),
                    .span_id = HexId(json["spanId"]),
                    .trace_state = json["traceState"].Text()};
  *levels = std::max(*levels, above + AppendPairs(json["attributes"], above + 1, &part.attributes));
  return part;
}

OtlpSpan ReadSpan(JsonValue json) {
  OtlpSpan span{.end_ns = Unsigned<std::uint64_t>(json["endTimeUnixNano"]),
                .parent_span_id = HexId(json["parentSpanId"]),
                .kind = EnumOf(json["kind"], kOtlpSpanKinds),
                .status = EnumOf(json["status"]["code"], kOtlpSpanStatuses),
                .status_message = json["status"]["message"].Text(),
                .flags = Unsigned<std::uint32_t>(json["flags"]),
                .dropped_attributes = Unsigned<std::uint32_t>(json["droppedAttributesCount"]),
                .dropped_events = Unsigned<std::uint32_t>(json["droppedEventsCount"]),
                .dropped_links = Unsigned<std::uint32_t>(json["droppedLinksCount"])};
  span.own = ReadSpanPart(json, 0, &span.levels);
  span.own.time_ns = Unsigned<std::uint64_t>(json["startTimeUnixNano"]);
  for (const JsonValue event : json["events"].items()) {
    span.events.push_back(ReadSpanPart(event, kLevelsAboveSpanPart, &span.levels));
  }
  for (const JsonValue link : json["links"].items()) {
    span.links.push_back(ReadSpanPart(link, kLevelsAboveSpanPart, &span.levels));
  }
  return span;
}

// The lists of a request, from the outermost to the innermost, and what the last one holds.
struct ExportNames {
  std::string_view resources;
  std::string_view scopes;
  std::string_view records;
  std::string_view record;
};

// Calls `add(origin, record, writer)` for each record.
template <typename Add>
Status DecodeExport(std::string_view body, const ExportNames& names, SentEvents* events, Add add) {
  JsonDocument document;
  RETURN_IF_ERROR(document.Parse(body));
  if (!document.root().IsObject()) return InvalidArgument("body: not a JSON object");
  ASSIGN_OR_RETURN(const JsonValue resources, List(document.root(), names.resources));
  EventWriter writer(names.records, events);
  for (const JsonValue resource : resources.items()) {
    const JsonValue attributes = resource["resource"]["attributes"];
    OtlpOrigin origin{.service = TextAttribute(attributes, "service.name")};
    const std::size_t levels = AppendPairs(attributes, 1, &origin.resource);
    ASSIGN_OR_RETURN(const JsonValue scopes, List(resource, names.scopes));
    for (const JsonValue scope : scopes.items()) {
      origin.levels = levels;
      origin.scope = ScopeOf(scope["scope"], &origin.levels);
      ASSIGN_OR_RETURN(const JsonValue records, List(scope, names.records));
      for (const JsonValue json : records.items()) {
        if (!json.IsObject()) {
          RETURN_IF_ERROR(writer.Reject(fmt::format("the {} is not a JSON object", names.record)));
          continue;
        }
        RETURN_IF_ERROR(add(origin, json, &writer));
      }
    }
  }
  return OkStatus();
}

}  // namespace

Status DecodeOtlpJson(std::string_view body, SentEvents* events) {
  OtlpRecord record;
  return DecodeExport(body, {"resourceLogs", "scopeLogs", "logRecords", "log record"}, events,
                      [&record](const OtlpOrigin& origin, JsonValue json, EventWriter* writer) {
                        ReadRecord(json, &record);
                        return AddOtlpRecord(origin, record, writer);
                      });
}

Status DecodeOtlpSpansJson(std::string_view body, SentEvents* events) {
  return DecodeExport(body, {"resourceSpans", "scopeSpans", "spans", "span"}, events,
                      [](const OtlpOrigin& origin, JsonValue json, EventWriter* writer) {
                        return AddOtlpSpan(origin, ReadSpan(json), writer);
                      });
}

}  // namespace carillon
