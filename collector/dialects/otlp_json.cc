// OTLP/JSON: opentelemetry.io/docs/specs/otlp, "JSON Protobuf Encoding".
#include <algorithm>
#include <charconv>

#include "collector/dialects/otlp_event.h"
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

}  // namespace

Status DecodeOtlpJson(std::string_view body, SentEvents* events) {
  JsonDocument document;
  RETURN_IF_ERROR(document.Parse(body));
  if (!document.root().IsObject()) return InvalidArgument("body: not a JSON object");
  ASSIGN_OR_RETURN(const JsonValue resources, List(document.root(), "resourceLogs"));
  EventWriter writer("logRecords", events);
  OtlpRecord record;
  for (const JsonValue resource_logs : resources.items()) {
    const JsonValue attributes = resource_logs["resource"]["attributes"];
    OtlpOrigin origin{.service = TextAttribute(attributes, "service.name")};
    const std::size_t levels = AppendPairs(attributes, 1, &origin.resource);
    ASSIGN_OR_RETURN(const JsonValue scopes, List(resource_logs, "scopeLogs"));
    for (const JsonValue scope_logs : scopes.items()) {
      origin.levels = levels;
      origin.scope = ScopeOf(scope_logs["scope"], &origin.levels);
      ASSIGN_OR_RETURN(const JsonValue records, List(scope_logs, "logRecords"));
      for (const JsonValue json : records.items()) {
        if (!json.IsObject()) {
          RETURN_IF_ERROR(writer.Reject("the log record is not a JSON object"));
          continue;
        }
        ReadRecord(json, &record);
        RETURN_IF_ERROR(AddOtlpRecord(origin, record, &writer));
      }
    }
  }
  return OkStatus();
}

}  // namespace carillon
