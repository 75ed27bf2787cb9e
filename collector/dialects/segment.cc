#include "collector/dialects/segment.h"

#include "collector/dialects/answers.h"
#include "collector/dialects/device_clock.h"
#include "collector/dialects/event_writer.h"
#include "collector/dialects/shown_key.h"
#include "collector/dialects/time_values.h"

namespace carillon {
namespace {

constexpr std::string_view kPrefix = "/v1/";
constexpr std::string_view kBeacon = "/beacon/v1/batch";
constexpr std::string_view kPixel = "/pixel/v1/";
constexpr std::string_view kBatch = "batch";
constexpr std::string_view kOriginal = "originalTimestamp";
// Of an event whose time is another than it says.
constexpr std::string_view kRewritten[] = {"api_key",      "apiKey",    "writeKey", "write_key",
                                           "td_write_key", "timestamp", kOriginal};

struct Call {
  std::string_view path;
  std::string_view type;
};
constexpr Call kCalls[] = {{"batch", ""},        {"b", ""},          {"import", ""},
                           {"track", "track"},   {"t", "track"},     {"identify", "identify"},
                           {"i", "identify"},    {"page", "page"},   {"p", "page"},
                           {"screen", "screen"}, {"s", "screen"},    {"group", "group"},
                           {"g", "group"},       {"alias", "alias"}, {"a", "alias"},
                           {"merge", "merge"}};

// An image that a page or a mail shows: the event is in the query.
bool IsPixel(const EdgeRequest& request) {
  return request.method == "GET" &&
         (request.path == "/pixel/v1/track" || request.path == "/pixel/v1/page");
}

const Call* CallOf(const EdgeRequest& request) {
  std::string_view path = request.path;
  if (request.method == "POST" && path == kBeacon) return &kCalls[0];
  if (request.method != "POST" || !path.starts_with(kPrefix)) return nullptr;
  path.remove_prefix(kPrefix.size());
  if (path.ends_with('/')) path.remove_suffix(1);
  for (const Call& call : kCalls) {
    if (call.path == path) return &call;
  }
  return nullptr;
}

class SegmentDialect final : public Dialect {
 public:
  std::string_view name() const override { return "segment"; }
  bool Matches(const EdgeRequest& request) const override {
    return CallOf(request) != nullptr || IsPixel(request);
  }

  std::string KeyOf(const EdgeRequest& request) const override {
    std::string key = BasicAuthorizationOf(request).user;
    if (key.empty()) key = QueryField(request, "writeKey");
    if (!key.empty()) return key;
    JsonDocument document;
    if (!document.Parse(request.body).ok()) return {};
    return document.root()["writeKey"].Text();
  }

  Status Decode(const EdgeRequest& request, SentEvents* events) const override {
    EventWriter writer(kBatch, events);
    if (IsPixel(request)) return AddPixel(request, &writer);
    const Call* call = CallOf(request);
    JsonDocument document;
    RETURN_IF_ERROR(document.Parse(request.body));
    std::string source = BasicAuthorizationOf(request).user;
    if (source.empty()) source = QueryField(request, "writeKey");
    if (source.empty()) source = document.root()["writeKey"].Text();
    const JsonValue sent = document.root()["sentAt"];
    if (!call->type.empty()) {
      if (!document.root().IsObject()) return InvalidArgument("body: not a JSON object");
      return AddMessage(document.root(), call->type, source, ClockOf(sent, request), &writer);
    }
    const JsonValue list = document.root()[kBatch];
    if (!list.IsArray()) return InvalidArgument("batch: want an array of messages");
    for (const JsonValue message : list.items()) {
      const DeviceClock clock = ClockOf(sent.exists() ? sent : message["sentAt"], request);
      RETURN_IF_ERROR(AddMessage(message, "", source, clock, &writer));
    }
    return OkStatus();
  }

  // RudderStack's SDK for Android repeats a batch after 400 for ever.
  bool TellsRejections(const EdgeRequest& /*request*/) const override { return false; }
  EdgeAnswer Answer(const EdgeRequest& request, const EdgeOutcome& outcome) const override {
    if (outcome.status.ok() && !StatusOfBatch(outcome).ok()) {
      return JsonAnswer(200, fmt::format(R"({{"success":false{}}})", RejectionMembers(outcome)));
    }
    return AnswerOr(outcome,
                    IsPixel(request) ? PixelAnswer() : JsonAnswer(200, R"({"success":true})"));
  }

 private:
  static Status AddPixel(const EdgeRequest& request, EventWriter* writer) {
    const std::string_view type = request.path.substr(kPixel.size());
    JsonObjectWriter out = writer->Begin();
    out.AddText("type", type);
    RETURN_IF_ERROR(AddFormFields(request.query, {"type", "writeKey"}, &out));
    const std::string id = QueryField(request, "messageId");
    const std::string source = QueryField(request, "writeKey");
    return writer->Finish({.stream = type, .id = id, .id_scope = source}, &out);
  }

  static DeviceClock ClockOf(JsonValue sent, const EdgeRequest& request) {
    return {TimeOf(sent, TimeUnit::kMilliseconds), request.received_us};
  }

  // An id is unique for a source, which is who has the write key.
  static Status AddMessage(JsonValue message, std::string_view type, std::string_view source,
                           const DeviceClock& clock, EventWriter* writer) {
    std::string stream;
    std::string id;
    const JsonValue own_type = message["type"];
    const JsonValue timestamp = message["timestamp"];
    auto time = TimeOf(timestamp, TimeUnit::kMilliseconds);
    const bool is_rewritten = clock.is_off() && time;
    if (!time) time = TimeOf(message[kOriginal], TimeUnit::kMilliseconds);
    const EventFields where{.stream = own_type.IsString() ? own_type.Text(&stream) : type,
                            .id = message["messageId"].Text(&id),
                            .id_scope = source,
                            .time_us = clock.TrueTime(time)};
    if (!is_rewritten) return writer->Add(where, message, kSecretMembers);
    if (const Status status = writer->CheckPart(message, 0); !status.ok()) {
      return writer->Reject(status);
    }
    JsonObjectWriter out = writer->Begin();
    out.AddMembersOf(message, kRewritten);
    AddTrueTimestamp(*where.time_us, kOriginal, timestamp, &out);
    return writer->Finish(where, &out);
  }
};

}  // namespace

const Dialect& Segment() {
  static const SegmentDialect dialect;
  return dialect;
}

}  // namespace carillon
