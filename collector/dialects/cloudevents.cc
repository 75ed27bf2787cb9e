#include "collector/dialects/cloudevents.h"

#include <algorithm>

#include <simdjson.h>

#include "base/text/base64.h"
#include "collector/dialects/answers.h"
#include "collector/dialects/event_writer.h"
#include "collector/dialects/form.h"
#include "collector/dialects/shown_key.h"
#include "collector/dialects/time_values.h"

namespace carillon {
namespace {

constexpr std::string_view kMediaType = "application/cloudevents";
constexpr std::string_view kBatchType = "application/cloudevents-batch";
constexpr std::string_view kPrefix = "ce-";
constexpr std::string_view kRequired[] = {"specversion", "id", "source", "type"};
// What the event has under these names comes from elsewhere.
constexpr std::string_view kNotAttributes[] = {"datacontenttype", "data", "data_base64"};

std::string LowerCase(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c | 0x20);
  }
  return lower;
}

// What stands between double quotes, with what follows each backslash.
std::string Unquoted(std::string_view value) {
  if (value.size() < 2 || !value.starts_with('"') || !value.ends_with('"')) {
    return std::string(value);
  }
  std::string plain;
  for (std::size_t i = 1; i + 1 < value.size(); ++i) {
    if (value[i] == '\\' && i + 2 < value.size()) ++i;
    plain.push_back(value[i]);
  }
  return plain;
}

// Libraries that do not escape what is no ASCII write it as ISO 8859-1.
std::string Utf8OfHeader(std::string text) {
  if (simdjson::validate_utf8(text.data(), text.size())) return text;
  std::string utf8;
  for (const char c : text) AppendUtf8(static_cast<unsigned char>(c), &utf8);
  return utf8;
}

// An attribute of its header's value, where '%' escapes what is no ASCII.
std::string Attribute(std::string_view value) {
  std::string escaped;
  for (const char c : Unquoted(value)) {
    escaped.append(c == '+' ? std::string_view("%2B") : std::string_view(&c, 1));
  }
  return Utf8OfHeader(FormDecoded(escaped));
}

struct BinaryAttribute {
  std::string name;
  std::string value;
};

// Every header "ce-NAME": those that are required first.
StatusOr<std::vector<BinaryAttribute>> AttributesOf(const EdgeRequest& request) {
  std::vector<BinaryAttribute> attributes;
  for (const std::string_view name : kRequired) {
    attributes.push_back(
        {std::string(name), Attribute(request.Header(fmt::format("{}{}", kPrefix, name)))});
    if (attributes.back().value.empty())
      return InvalidArgument("ce-{}: this required header is missing", name);
  }
  for (const auto& [header, value] : request.Headers()) {
    std::string name = LowerCase(header);
    if (!name.starts_with(kPrefix) || value.empty()) continue;
    name.erase(0, kPrefix.size());
    const bool passed_over =
        name.empty() || std::count(std::begin(kNotAttributes), std::end(kNotAttributes), name) > 0;
    const bool known = std::any_of(attributes.begin(), attributes.end(),
                                   [&](const BinaryAttribute& one) { return one.name == name; });
    if (!passed_over && !known) attributes.push_back({std::move(name), Attribute(value)});
  }
  return attributes;
}

std::string MediaTypeOf(const EdgeRequest& request) {
  const std::string_view type = request.Header("Content-Type");
  std::string media = LowerCase(type.substr(0, type.find(';')));
  while (media.ends_with(' ')) media.pop_back();
  return media;
}

bool IsJsonType(std::string_view media) {
  return media.empty() || media.ends_with("/json") || media.ends_with("+json");
}

Status AddData(const EdgeRequest& request, JsonObjectWriter* out, const EventWriter& writer) {
  if (request.body.empty()) return OkStatus();
  if (IsJsonType(MediaTypeOf(request))) {
    JsonDocument document;
    if (const Status status = document.Parse(request.body); !status.ok()) {
      return Annotate(status, "data");
    }
    RETURN_IF_ERROR(writer.CheckPart(document.root(), 1));
    document.root().AppendLine(out->Begin("data"));
  } else if (simdjson::validate_utf8(request.body.data(), request.body.size())) {
    out->AddText("data", request.body);
  } else {
    out->AddText("data_base64", ToBase64(request.body));
  }
  return OkStatus();
}

Status AddBinary(const EdgeRequest& request, EventWriter* writer) {
  ASSIGN_OR_RETURN(const std::vector<BinaryAttribute> attributes, AttributesOf(request));
  JsonObjectWriter out = writer->Begin();
  std::string time;
  for (const BinaryAttribute& attribute : attributes) {
    out.AddText(attribute.name, attribute.value);
    if (attribute.name == "time") time = attribute.value;
  }
  const std::string_view type = request.Header("Content-Type");
  if (!type.empty()) out.AddText("datacontenttype", type);
  RETURN_IF_ERROR(AddData(request, &out, *writer));
  const std::string id = fmt::format("{} {}", attributes[2].value, attributes[1].value);
  return writer->Finish({.stream = attributes[3].value, .id = id, .time_us = TimeOfText(time)},
                        &out);
}

Status AddStructured(JsonValue event, EventWriter* writer) {
  for (const std::string_view name : kRequired) {
    if (!event.IsObject()) break;
    if (event[name].Text().empty())
      return writer->Reject(fmt::format("{}: this required attribute is missing", name));
  }
  const std::string id = fmt::format("{} {}", event["source"].Text(), event["id"].Text());
  std::string stream;
  return writer->Add({.stream = event["type"].Text(&stream),
                      .id = id,
                      .time_us = TimeOfText(event["time"].Written())},
                     event);
}

class CloudEventsDialect final : public Dialect {
 public:
  std::string_view name() const override { return "cloudevents"; }
  bool Matches(const EdgeRequest& request) const override {
    return request.method == "POST" && (MediaTypeOf(request).starts_with(kMediaType) ||
                                        !request.Header("ce-specversion").empty());
  }
  std::string KeyOf(const EdgeRequest& request) const override {
    return AnyAuthorizationOf(request);
  }

  Status Decode(const EdgeRequest& request, SentEvents* events) const override {
    EventWriter writer("events", events);
    const std::string type = MediaTypeOf(request);
    if (!type.starts_with(kMediaType)) return AddBinary(request, &writer);
    if (type != kMediaType && type != kBatchType && !type.ends_with("+json")) {
      return Unimplemented("Content-Type '{}': want the JSON format", type);
    }
    JsonDocument document;
    RETURN_IF_ERROR(document.Parse(request.body));
    const JsonValue root = document.root();
    if (!type.starts_with(kBatchType)) return AddStructured(root, &writer);
    if (!root.IsArray()) return InvalidArgument("body: want an array of events");
    for (const JsonValue event : root.items()) RETURN_IF_ERROR(AddStructured(event, &writer));
    return OkStatus();
  }

  EdgeAnswer Answer(const EdgeRequest&, const EdgeOutcome& outcome) const override {
    return AnswerOr(outcome, EmptyAnswer(204));
  }
};

}  // namespace

const Dialect& CloudEvents() {
  static const CloudEventsDialect dialect;
  return dialect;
}

}  // namespace carillon
