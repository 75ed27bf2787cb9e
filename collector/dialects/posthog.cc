#include "collector/dialects/posthog.h"

#include "collector/dialects/answers.h"
#include "collector/dialects/device_clock.h"
#include "collector/dialects/event_writer.h"
#include "collector/dialects/form.h"
#include "collector/dialects/gzip_members.h"
#include "collector/dialects/shown_key.h"
#include "collector/dialects/time_values.h"

namespace carillon {
namespace {

constexpr std::string_view kAnalyticsPath = "/i/v1/analytics/events";
constexpr std::string_view kEventPaths[] = {"/batch/",        "/e",          "/i/v0/e", "/capture",
                                            "/i/v0/ai/batch", kAnalyticsPath};
constexpr std::string_view kNotKept[] = {"properties", "token",    "api_key",
                                         "apiKey",     "writeKey", "write_key"};
constexpr std::string_view kRewritten[] = {"properties", "token",     "api_key",  "apiKey",
                                           "writeKey",   "write_key", "timestamp"};
constexpr std::string_view kSecretProperties[] = {"token", "api_key", "apiKey"};

bool IsPath(std::string_view path, std::string_view wanted) {
  return path == wanted || (path.starts_with(wanted) && path.substr(wanted.size()) == "/");
}

// The JSON of the request, out of whatever it is packed in.
StatusOr<std::string> Payload(const EdgeRequest& request) {
  if (request.body.starts_with("\x1f\x8b")) {
    return GunzipMembers(request.body, kMaxBatchBytes);
  }
  const std::size_t first = request.body.find_first_not_of(" \t\r\n");
  if (first != std::string_view::npos &&
      (request.body[first] == '{' || request.body[first] == '[')) {
    return std::string(request.body);
  }
  auto data = FormField(request.body, "data");
  if (!data) data = FormField(request.query, "data");
  if (data && (data->starts_with('{') || data->starts_with('['))) return *std::move(data);
  if (data) return DecodeBase64Text("data", *data);
  // A page that is being left sends nothing around it.
  if (first == std::string_view::npos) return InvalidArgument("body: empty");
  auto bare = DecodeBase64Text("body", request.body);
  return bare.ok() ? std::move(bare)
                   : InvalidArgument("body: expected JSON, a form with a `data` field, or base64");
}

std::string TokenOf(JsonValue object) {
  for (const std::string_view name : {"api_key", "token"}) {
    std::string key = object[name].Text();
    if (!key.empty()) return key;
  }
  return {};
}

std::string KeyOfPayload(const EdgeRequest& request) {
  const StatusOr<std::string> payload = Payload(request);
  JsonDocument document;
  if (!payload.ok() || !document.Parse(*payload).ok()) return {};
  std::string key = TokenOf(document.root());
  const JsonValue batch = document.root()["batch"];
  JsonValue first = document.root();
  for (const JsonValue item : batch.IsArray() ? batch.items() : document.root().items()) {
    first = item;
    break;
  }
  if (key.empty()) key = TokenOf(first);
  return key.empty() ? TokenOf(first["properties"]) : key;
}

// When the device says that it sent the request: in the query, or in the body.
std::optional<std::int64_t> SentAt(const EdgeRequest& request, JsonValue root) {
  for (const std::string_view name : {"sent_at", "_"}) {
    const auto sent = TimeOfNumber(QueryField(request, name), TimeUnit::kMilliseconds);
    if (sent) return sent;
  }
  return TimeOf(root["sent_at"], TimeUnit::kMilliseconds);
}

// How long before the request it happened, in milliseconds, as older libraries say in the place of
// a time.
std::optional<std::int64_t> TimeOfOffset(JsonValue offset, std::int64_t received_us) {
  const auto before = TimeOfNumber(offset.Written(), TimeUnit::kMilliseconds);
  if (!before || *before < 0 || *before > received_us) return std::nullopt;
  return received_us - *before;
}

Status AddEvent(JsonValue event, const DeviceClock& clock, std::int64_t received_us,
                EventWriter* writer) {
  if (!event.IsObject()) return writer->Reject("the event is not a JSON object");
  if (const Status status = writer->CheckPart(event, 0); !status.ok()) {
    return writer->Reject(status);
  }
  const JsonValue properties = event["properties"];
  JsonObjectWriter out = writer->Begin();
  const JsonValue timestamp = event["timestamp"];
  const auto written = TimeOf(timestamp, TimeUnit::kMilliseconds);
  const auto time = written ? clock.TrueTime(written) : TimeOfOffset(event["offset"], received_us);
  if (written && clock.is_off()) {
    out.AddMembersOf(event, kRewritten);
    AddTrueTimestamp(*time, "original_timestamp", timestamp, &out);
  } else {
    out.AddMembersOf(event, kNotKept);
  }
  if (properties.IsObject()) {
    JsonObjectWriter inner(out.Begin("properties"));
    inner.AddMembersOf(properties, kSecretProperties);
    inner.End();
  }
  std::string stream;
  std::string id = event["uuid"].Text();
  if (id.empty()) id = properties["$insert_id"].Text();
  // PostHog's own table has one row of those whose name, person, and uuid are the same.
  const std::string scope =
      fmt::format("{} {} {}", event["event"].raw(), event["distinct_id"].raw(),
                  properties["distinct_id"].raw());
  return writer->Finish(
      {.stream = event["event"].Text(&stream), .id = id, .id_scope = scope, .time_us = time}, &out);
}

class PostHogDialect final : public Dialect {
 public:
  std::string_view name() const override { return "posthog"; }
  bool Matches(const EdgeRequest& request) const override {
    if (request.method != "POST") return false;
    for (const std::string_view path : kEventPaths) {
      if (IsPath(request.path, path)) return true;
    }
    return false;
  }
  std::string KeyOf(const EdgeRequest& request) const override {
    std::string key = KeyOfPayload(request);
    return key.empty() ? AnyAuthorizationOf(request) : key;
  }

  Status Decode(const EdgeRequest& request, SentEvents* events) const override {
    ASSIGN_OR_RETURN(const std::string payload, Payload(request));
    JsonDocument document;
    RETURN_IF_ERROR(document.Parse(payload));
    EventWriter writer("batch", events);
    const JsonValue root = document.root();
    const JsonValue list = root.IsArray() ? root : root["batch"];
    const std::int64_t received_us = request.received_us;
    const auto sent = SentAt(request, root);
    if (!list.exists() && root.IsObject()) {
      return AddEvent(root, DeviceClock(sent, received_us), received_us, &writer);
    }
    if (!list.IsArray()) return InvalidArgument("batch: want an array of events");
    for (const JsonValue event : list.items()) {
      const auto own = sent ? sent : TimeOf(event["sent_at"], TimeUnit::kMilliseconds);
      RETURN_IF_ERROR(AddEvent(event, DeviceClock(own, received_us), received_us, &writer));
    }
    return OkStatus();
  }

  EdgeAnswer Answer(const EdgeRequest& request, const EdgeOutcome& outcome) const override {
    if (outcome.status.ok() && IsPath(request.path, kAnalyticsPath)) {
      return JsonAnswer(200, Results(request, outcome));
    }
    EdgeAnswer answer = AnswerOr(outcome, JsonAnswer(200, R"({"status":1})"));
    const Status status = OverallStatus(outcome);
    if (!status.ok()) answer.status = HttpStatusWithout429(status.code());
    return answer;
  }

 private:
  // What is to become of those that were not taken, by their uuids.
  static std::string Results(const EdgeRequest& request, const EdgeOutcome& outcome) {
    std::string body = R"({"results":)";
    JsonObjectWriter results(&body);
    JsonDocument document;
    const bool has_some = outcome.events != nullptr && outcome.events->rejected() > 0;
    const StatusOr<std::string> payload = has_some ? Payload(request) : std::string();
    if (has_some && payload.ok() && document.Parse(*payload).ok()) {
      std::size_t place = 0;
      for (const JsonValue event : document.root()["batch"].items()) {
        if (place == outcome.events->size()) break;
        const EventRejection* rejection = outcome.events->rejection(place++);
        if (rejection == nullptr || !event["uuid"].IsString()) continue;
        const bool may_come_again = HttpStatusWithout429(rejection->code) == 503;
        results.Add(event["uuid"].Text(),
                    may_come_again ? R"({"result":"retry"})" : R"({"result":"drop"})");
      }
    }
    results.End();
    return body + "}";
  }
};

constexpr std::string_view kArray = "/array/";
constexpr std::string_view kLocalEvaluation = "/api/feature_flag/local_evaluation";
constexpr std::string_view kNoFlags = R"({"flags":{},"featureFlags":{},"featureFlagPayloads":{},)"
                                      R"("errorsWhileComputingFlags":false,"quotaLimited":[]})";
constexpr std::string_view kNothingOn =
    R"("supportedCompression":["gzip","gzip-js"],"hasFeatureFlags":false,)"
    R"("analytics":{"endpoint":"/e/"},"autocapture_opt_out":false,"autocaptureExceptions":false,)"
    R"("captureDeadClicks":false,"capturePerformance":false,"elementsChainAsString":true,)"
    R"("heatmaps":false,"sessionRecording":false,"surveys":false,"siteApps":[])";

class PostHogConfigDialect final : public Dialect {
 public:
  std::string_view name() const override { return "posthog_config"; }
  bool Matches(const EdgeRequest& request) const override {
    if (IsFlags(request)) return request.method == "POST";
    if (IsPath(request.path, kLocalEvaluation)) return request.method == "GET";
    return request.method == "GET" && request.path.starts_with(kArray) &&
           (request.path.ends_with("/config") || request.path.ends_with("/config.js"));
  }
  // It shows a person's key, which is nobody's here.
  bool NeedsKey(const EdgeRequest& request) const override {
    return !IsPath(request.path, kLocalEvaluation);
  }
  std::string KeyOf(const EdgeRequest& request) const override {
    if (IsFlags(request)) return KeyOfPayload(request);
    const std::string_view rest = request.path.substr(kArray.size());
    return FormDecoded(rest.substr(0, rest.find('/')));
  }
  Status Decode(const EdgeRequest&, SentEvents*) const override { return OkStatus(); }

  EdgeAnswer Answer(const EdgeRequest& request, const EdgeOutcome& outcome) const override {
    if (!outcome.status.ok()) return ErrorAnswer(outcome);
    if (IsFlags(request)) return JsonAnswer(200, std::string(kNoFlags));
    if (!NeedsKey(request)) {
      return JsonAnswer(200, R"({"flags":[],"group_type_mapping":{},"cohorts":{}})");
    }
    const std::string key = KeyOf(request);
    const std::string config = fmt::format(R"({{"token":{},{}}})", JsonString(key), kNothingOn);
    if (request.path.ends_with("/config")) return JsonAnswer(200, config);
    // A text of JSON is one of JavaScript; '<' could not end a script here, but in a copy of it.
    if (key.find('<') != std::string::npos) return EmptyAnswer(404);
    return {.status = 200,
            .content_type = "application/javascript",
            .body = fmt::format("(function(){{var c=window._POSTHOG_REMOTE_CONFIG="
                                "window._POSTHOG_REMOTE_CONFIG||{{}};"
                                "c[{}]={{config:{},siteApps:[]}}}})();",
                                JsonString(key), config)};
  }

 private:
  static bool IsFlags(const EdgeRequest& request) {
    return IsPath(request.path, "/flags") || IsPath(request.path, "/decide");
  }
};

}  // namespace

const Dialect& PostHog() {
  static const PostHogDialect dialect;
  return dialect;
}

const Dialect& PostHogConfig() {
  static const PostHogConfigDialect dialect;
  return dialect;
}

}  // namespace carillon
