#include "collector/dialects/mixpanel.h"

#include "collector/dialects/answers.h"
#include "collector/dialects/device_clock.h"
#include "collector/dialects/event_writer.h"
#include "collector/dialects/form.h"
#include "collector/dialects/shown_key.h"
#include "collector/dialects/time_values.h"

namespace carillon {
namespace {

constexpr std::string_view kKept = "properties";
constexpr std::string_view kNotKept[] = {"properties", "api_key",   "apiKey",
                                         "writeKey",   "write_key", "td_write_key"};
constexpr std::string_view kSecretProperties[] = {"token", "api_key", "apiKey"};

std::string_view PathOf(const EdgeRequest& request) {
  std::string_view path = request.path;
  if (path.size() > 1 && path.ends_with('/')) path.remove_suffix(1);
  return path;
}

bool LooksLikeJson(std::string_view text) {
  const std::size_t first = text.find_first_not_of(" \t\r\n");
  return first != std::string_view::npos && (text[first] == '[' || text[first] == '{');
}

bool IsJsonImport(const EdgeRequest& request) {
  return PathOf(request) == "/import" && LooksLikeJson(request.body);
}

// The JSON of the request, which may be in three places, plain or as base64.
StatusOr<std::string> Payload(const EdgeRequest& request) {
  if (LooksLikeJson(request.body)) return std::string(request.body);
  auto data = FormField(request.body, "data");
  if (!data) data = FormField(request.query, "data");
  if (!data) return InvalidArgument("data: this required parameter is missing");
  if (LooksLikeJson(*data)) return *std::move(data);
  return DecodeBase64Text("data", *data);
}

// A parameter, which libraries write into the query or beside a form's `data`.
std::string Parameter(const EdgeRequest& request, std::string_view name) {
  std::string value = QueryField(request, name);
  if (!value.empty() || LooksLikeJson(request.body)) return value;
  return FormField(request.body, name).value_or(std::string());
}

std::optional<std::int64_t> TimeOfProperty(JsonValue value) {
  const auto time = TimeOfAnyUnit(value.Written());
  return time ? time : TimeOf(value, TimeUnit::kSeconds);
}

Status AddEvent(JsonValue event, const DeviceClock& clock, EventWriter* writer) {
  if (!event.IsObject()) return writer->Reject("the event is not a JSON object");
  if (const Status status = writer->CheckPart(event, 0); !status.ok()) {
    return writer->Reject(status);
  }
  const JsonValue properties = event[kKept];
  JsonObjectWriter out = writer->Begin();
  out.AddMembersOf(event, kNotKept);
  if (properties.IsObject()) {
    JsonObjectWriter inner(out.Begin(kKept));
    inner.AddMembersOf(properties, kSecretProperties);
    inner.End();
  }
  std::string stream;
  std::string id;
  // Four things make a duplicate (docs.mixpanel.com, "Event Deduplication").
  const std::string scope = fmt::format("{} {} {}", event["event"].raw(),
                                        properties["distinct_id"].raw(), properties["time"].raw());
  return writer->Finish({.stream = event["event"].Text(&stream),
                         .id = properties["$insert_id"].Text(&id),
                         .id_scope = scope,
                         .time_us = clock.TrueTime(TimeOfProperty(properties["time"]))},
                        &out);
}

// Mixpanel imports the good events also if it answers 400.
EdgeAnswer ImportAnswer(const SentEvents& events) {
  constexpr std::size_t kMaxFailedRecords = 2000;  // the size of a batch at Mixpanel
  const std::size_t taken = events.size() - events.rejected();
  if (events.rejected() == 0) {
    return JsonAnswer(
        200, fmt::format(R"({{"code":200,"status":"OK","num_records_imported":{}}})", taken));
  }
  std::string failed;
  for (std::size_t i = 0, listed = 0; i < events.size() && listed < kMaxFailedRecords; ++i) {
    const EventRejection* rejection = events.rejection(i);
    if (rejection == nullptr) continue;
    failed += fmt::format(R"({}{{"index":{},"message":{}}})", listed++ > 0 ? "," : "", i,
                          JsonString(rejection->text));
  }
  return JsonAnswer(400, fmt::format(R"({{"code":400,"status":"Bad Request","error":"some events )"
                                     R"(were rejected","num_records_imported":{},)"
                                     R"("failed_records":[{}]}})",
                                     taken, failed));
}

class MixpanelDialect final : public Dialect {
 public:
  std::string_view name() const override { return "mixpanel"; }

  bool Matches(const EdgeRequest& request) const override {
    const std::string_view path = PathOf(request);
    if (request.method != "POST" && request.method != "GET") return false;
    return path == "/track" || path == "/import" || IsProfile(path);
  }

  std::string KeyOf(const EdgeRequest& request) const override {
    std::string key = BasicAuthorizationOf(request).user;
    if (key.empty()) key = Parameter(request, "api_key");
    if (!key.empty()) return key;
    const StatusOr<std::string> payload = Payload(request);
    JsonDocument document;
    if (!payload.ok() || !document.ParseSequence(*payload).ok()) return {};
    JsonValue first = FirstOf(document.root());
    if (first.IsArray()) first = FirstOf(first);
    // A profile's change says it at its top.
    const std::string token = first["$token"].Text();
    return token.empty() ? first["properties"]["token"].Text() : token;
  }

  Status Decode(const EdgeRequest& request, SentEvents* events) const override {
    if (IsProfile(PathOf(request))) return OkStatus();
    ASSIGN_OR_RETURN(const std::string payload, Payload(request));
    JsonDocument document;
    RETURN_IF_ERROR(document.ParseSequence(payload));
    // Browsers say in `_` when they sent it.
    const DeviceClock clock(TimeOfNumber(QueryField(request, "_"), TimeUnit::kMilliseconds),
                            request.received_us);
    EventWriter writer("events", events);
    for (const JsonValue item : document.root().items()) {
      if (!item.IsArray()) {
        RETURN_IF_ERROR(AddEvent(item, clock, &writer));
        continue;
      }
      for (const JsonValue event : item.items()) RETURN_IF_ERROR(AddEvent(event, clock, &writer));
    }
    return OkStatus();
  }

  bool TellsRejections(const EdgeRequest& request) const override {
    return IsJsonImport(request) || Parameter(request, "verbose") == "1";
  }
  EdgeAnswer Answer(const EdgeRequest& request, const EdgeOutcome& outcome) const override {
    if (IsJsonImport(request) && outcome.status.ok()) {
      return outcome.events == nullptr ? ImportAnswer({}) : ImportAnswer(*outcome.events);
    }
    const Status status = OverallStatus(outcome);
    const bool verbose = Parameter(request, "verbose") == "1";
    if (!status.ok()) {
      const int http = HttpStatusWithout429(status.code());
      if (IsJsonImport(request) || verbose) {
        return JsonAnswer(http, fmt::format(R"({{"code":{},"status":0,"error":{}}})", http,
                                            JsonString(Message(status))));
      }
      return TextAnswer(http, "0");
    }
    // Mixpanel answers 1 if any event is good, and its libraries take 0 as the failure of all.
    if (!verbose) return TextAnswer(200, "1");
    const std::string rejections = RejectionMembers(outcome);
    return JsonAnswer(200, fmt::format(R"({{"status":1{}}})",
                                       rejections.empty() ? R"(,"error":null)" : rejections));
  }

 private:
  static bool IsProfile(std::string_view path) { return path == "/engage" || path == "/groups"; }
  static JsonValue FirstOf(JsonValue array) {
    for (const JsonValue item : array.items()) return item;
    return {};
  }
};

}  // namespace

const Dialect& Mixpanel() {
  static const MixpanelDialect dialect;
  return dialect;
}

}  // namespace carillon
