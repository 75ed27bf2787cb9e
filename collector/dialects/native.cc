#include "collector/dialects/native.h"

#include <algorithm>

#include "base/ingest/body_events.h"
#include "base/ingest/event_fields.h"
#include "base/ingest/event_id.h"
#include "base/ingest/json_document.h"
#include "base/ingest/json_text.h"
#include "base/text/split.h"
#include "collector/dialects/answers.h"
#include "collector/dialects/event_writer.h"
#include "collector/dialects/shown_key.h"

namespace carillon {
namespace {

constexpr std::string_view kPath = "/v1/events";
constexpr std::string_view kKeyInBody = "write_key";
constexpr std::string_view kEventsInBody = "events";
// A body is looked into for its key only when it begins like that of sendBeacon would.
constexpr std::size_t kMaxBeaconBytes = 64 * 1024;

std::string_view Trim(std::string_view text) {
  return TrimAny(text, " \t\r\n");
}

// A document that grew with the largest body so far.
JsonDocument* ThreadsDocument() {
  thread_local JsonDocument document;
  return &document;
}

std::string KeyOfBeacon(const EdgeRequest& request) {
  const std::string_view body = Trim(request.body);
  if (body.size() > kMaxBeaconBytes || !body.starts_with('{')) return {};
  if (body.find(kKeyInBody) == std::string_view::npos) return {};
  JsonDocument* document = ThreadsDocument();
  if (!document->Parse(body).ok()) return {};
  const JsonValue root = document->root();
  return root[kEventsInBody].IsArray() ? root[kKeyInBody].Text() : std::string();
}

class Reader {
 public:
  Reader(std::string_view idempotency_key, SentEvents* events)
      : idempotency_key_(idempotency_key), events_(events) {}

  // `stays`: the event's document is parsed anew only for the next request.
  Status Add(JsonValue event, bool stays) {
    if (!events_->HasRoomFor(event.raw().size())) {
      return OutOfRange(
          "the request has more than {} bytes as events after decoding; send smaller requests",
          kMaxBatchBytes);
    }
    EventFields fields;
    const Status wrong = ReadNativeEvent(event, &id_, &line_, &fields);
    if (wrong.ok()) {
      if (stays) fields.parsed = event;
      fields.id = IdToCheck(fields);
      events_->Add(fields);
    } else {
      events_->AddRejected({wrong.code(), std::string(Message(wrong))});
    }
    return OkStatus();
  }

  Status AddAll(JsonValue array) {
    for (const JsonValue event : array.items()) RETURN_IF_ERROR(Add(event, /*stays=*/true));
    return OkStatus();
  }

  // Each line by itself, so that a bad one does not take the others along. `whole`: what is wrong
  // with all of them as one text; told when no line is any good.
  Status AddLines(std::string_view body, const Status& whole) {
    const auto add = [this](std::size_t /*line*/, const StatusOr<JsonValue>& value) {
      if (value.ok()) return Add(*value, /*stays=*/false);
      if (!events_->HasRoomFor(0))
        return OutOfRange(
            "the request has more than {} bytes as events after decoding; send smaller requests",
            kMaxBatchBytes);
      events_->AddRejected({value.status().code(), std::string(Message(value.status()))});
      return OkStatus();
    };
    RETURN_IF_ERROR(ForEachBodyValue(body, add));
    return events_->rejected() < events_->size() ? OkStatus() : whole;
  }

 private:
  // Empty: the event is never a repeat.
  std::string_view IdToCheck(const EventFields& fields) {
    if (!fields.id.empty() && fields.time_us) return ids_.Next(fields.id, fields.json);
    if (!idempotency_key_.empty()) return ids_.Next(idempotency_key_, fields.json);
    if (!fields.id.empty()) events_->CountUncheckedId();
    return {};
  }

  const std::string_view idempotency_key_;
  SentEvents* events_;
  std::string id_;
  IdsOfRequest ids_;
  std::string line_;
};

std::string CountsJson(const SentEvents& events) {
  std::string body = R"({"accepted":)";
  body += fmt::format_int(events.size() - events.rejected()).c_str();
  body += R"(,"rejected":)";
  body += fmt::format_int(events.rejected()).c_str();
  body += R"(,"errors":[)";
  std::size_t told = 0;
  for (std::size_t i = 0; events.rejected() > 0 && i < events.size(); ++i) {
    const EventRejection* rejection = events.rejection(i);
    if (rejection == nullptr) continue;
    fmt::format_to(std::back_inserter(body), R"({}{{"index":{},"error":)", told > 0 ? "," : "", i);
    AppendJsonString(rejection->text, &body);
    body += '}';
    if (++told == kMaxNativeErrors) break;
  }
  body += ']';
  for (std::size_t i = 0; i < events.warnings().size(); ++i) {
    body += i == 0 ? R"(,"warnings":[)" : ",";
    AppendJsonString(events.warnings()[i], &body);
  }
  body += events.warnings().empty() ? "}\n" : "]}\n";
  return body;
}

class Native final : public Dialect {
 public:
  std::string_view name() const override { return "native"; }

  bool Matches(const EdgeRequest& request) const override {
    // A proxy may leave its prefix. Elasticsearch would take such a path for /INDEX/TYPE/ID.
    return request.path.ends_with(kPath) && request.method == "POST";
  }

  std::string KeyOf(const EdgeRequest& request) const override {
    if (const auto key = request.Header("X-Write-Key"); !key.empty()) return std::string(key);
    const std::string_view bearer = AuthorizationOf(request, "Bearer");
    if (!bearer.empty()) return std::string(Trim(bearer));
    if (!request.Header("Authorization").empty()) return BasicAuthorizationOf(request).user;
    return KeyOfBeacon(request);
  }

  Status Decode(const EdgeRequest& request, SentEvents* events) const override {
    if (!request.query.empty()) {
      return InvalidArgument(
          "a collector takes no parameters: put `type`, `subtype`, and `timestamp` into the "
          "events; the tenant's settings choose the bucket");
    }
    const std::string_view body = Trim(WithoutByteOrderMark(request.body));
    if (body.empty()) return InvalidArgument("no events: the body is empty");
    const std::string_view idempotency_key = request.Header("Idempotency-Key");
    if (idempotency_key.size() > kMaxNativeIdBytes) {
      return InvalidArgument("Idempotency-Key has {} bytes, at most {} are allowed",
                             idempotency_key.size(), kMaxNativeIdBytes);
    }
    Reader reader(idempotency_key, events);
    JsonDocument* document = ThreadsDocument();
    const bool is_array = body.front() == '[';
    const Status whole = is_array ? document->Parse(body) : document->ParseSequence(body);
    if (whole.code() == StatusCode::kOutOfRange) return whole;
    if (!whole.ok()) return reader.AddLines(request.body, whole);
    const JsonValue all = document->root();
    if (is_array) return reader.AddAll(all);
    if (const JsonValue only = *all.items().begin();
        body.size() <= kMaxBeaconBytes && only[kKeyInBody].IsString() &&
        only[kEventsInBody].IsArray() && only.raw().size() == body.size()) {
      return reader.AddAll(only[kEventsInBody]);
    }
    return reader.AddAll(all);
  }

  EdgeAnswer Answer(const EdgeRequest& /*request*/, const EdgeOutcome& outcome) const override {
    if (outcome.status.ok() && outcome.events != nullptr) {
      return JsonAnswer(HttpStatusOf(OverallStatus(outcome).code()), CountsJson(*outcome.events));
    }
    std::string body = R"({"accepted":0,"error":)";
    AppendJsonString(Message(outcome.status), &body);
    return JsonAnswer(HttpStatusOf(outcome.status.code()), body + "}\n");
  }
};

}  // namespace

Status ReadNativeEvent(JsonValue event, std::string* id_text, std::string* line,
                       EventFields* fields) {
  ASSIGN_OR_RETURN(const NativeTime time, CheckNativeEvent(event, NativeFieldsOf(event)));
  fields->time_us = time.time_us;
  fields->time_origin = time.is_guess ? TimeOrigin::kGuessed : TimeOrigin::kStated;
  if (const std::string_view id = IdOfEvent(event, id_text); !id.empty()) fields->id = id;
  if (fields->id.size() > kMaxNativeIdBytes) {
    return InvalidArgument("the event has an id of {} bytes, at most {} are allowed",
                           fields->id.size(), kMaxNativeIdBytes);
  }
  fields->json = event.Line(line);
  return OkStatus();
}

const Dialect& NativeDialect() {
  static const Native dialect;
  return dialect;
}

}  // namespace carillon
