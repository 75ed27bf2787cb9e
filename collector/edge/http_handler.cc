#include "collector/edge/http_handler.h"

#include <algorithm>
#include <utility>

#include <absl/strings/match.h>

#include "base/hash.h"
#include "base/loopback.h"
#include "collector/copies/copy_service.h"
#include "collector/dialects/answers.h"
#include "collector/dialects/grpc_call.h"
#include "collector/dialects/native_chunk.h"
#include "collector/dialects/otlp.h"
#include "collector/edge/agent_relay.h"
#include "collector/edge/agent_writes.h"
#include "collector/edge/answer_text.h"
#include "collector/edge/http_caller.h"
#include "collector/edge/mirror.h"
#include "net/http/http_connection.h"
#include "net/http/known_host.h"

namespace carillon {
namespace {

constexpr char kMetricsType[] = "text/plain; version=0.0.4; charset=utf-8";
constexpr std::size_t kMaxShownPathBytes = 200;
// Small requests are counted by their bodies as sent alone: most are, and all threads share the
// count.
constexpr std::size_t kUncountedBytes = 64 * 1024;

std::string NothingHere(const EdgeRequest& request) {
  return fmt::format(
      "no route for {} {}: send events by POST /v1/events (one JSON object, an array, or one per "
      "line), or in another supported protocol (docs/using/DIALECTS.md)",
      request.method.substr(0, kMaxShownPathBytes), request.path.substr(0, kMaxShownPathBytes));
}

// "GET, POST": by which other methods the path is taken; empty: by none.
std::string MethodsOf(Exchange* exchange) {
  std::string methods;
  const std::string_view own = exchange->method;
  for (const std::string_view method : {"GET", "POST", "PUT"}) {
    exchange->method = method;
    if (method == own || FindDialect(*exchange) == nullptr) continue;
    if (!methods.empty()) methods += ", ";
    methods += method;
  }
  exchange->method = own;
  return methods;
}

// What a dialect is to say to a request that was not read to its end; OK: that is no matter of its.
Status StatusOfRefusal(int status, std::string_view text) {
  if (status == 408) return MakeStatus(StatusCode::kDeadlineExceeded, text);
  if (status == 413) return MakeStatus(StatusCode::kOutOfRange, text);
  if (status == 503) return MakeStatus(StatusCode::kUnavailable, text);
  return OkStatus();
}

// Whether the request may be a page's, for whose visitor a browser would open a window that asks
// for a name and a password.
bool IsOfAPage(const EdgeRequest& request) {
  for (const std::string_view name : {"Origin", "Referer", "Sec-Fetch-Site"}) {
    if (!request.Header(name).empty()) return true;
  }
  return false;
}

bool HasKnownHost(const EdgeHost& host, const EdgeRequest& request) {
  return IsKnownHost(request.Header("Host"), host.options().host_names);
}

// A page can change the values of these headers, but cannot remove Accept-Language.
bool IsOfABrowser(const EdgeRequest& request) {
  return request.Header("User-Agent").starts_with("Mozilla/") ||
         std::ranges::any_of(request.Headers(), [](const auto& header) {
           return absl::EqualsIgnoreCase(std::string(header.first), "Accept-Language");
         });
}

// Whether the request is that of a page that was not served from this machine. A page whose name
// points here can send a GET that shows nothing but its Host.
bool IsOfAForeignPage(const EdgeHost& host, const EdgeRequest& request) {
  if (request.method == "GET" && !HasKnownHost(host, request) && IsOfABrowser(request)) return true;
  std::string_view page = request.Header("Origin");
  if (page.empty()) page = request.Header("Referer");
  if (page.empty()) return request.Header("Sec-Fetch-Site") == "cross-site";
  const std::size_t scheme = page.find("://");
  if (scheme == std::string_view::npos) return true;  // "null": a file, or a sandboxed frame
  page.remove_prefix(scheme + 3);
  return !IsLoopbackHost(std::string(page.substr(0, page.find('/'))));
}

std::string ClientAddressOf(const EdgeHost& host, Exchange* exchange) {
  return host.options().proxies.ClientAddress(exchange->connection->socket().address(),
                                              exchange->request.HeaderList("X-Forwarded-For"));
}

// Answered with 200 when events are taken.
bool IsReadyPage(std::string_view path) {
  return path == "/readyz" || path == "/healthz" || path == "/health" || path == "/ready";
}

}  // namespace

std::shared_ptr<Connection> HttpHandler::NewConnection(int descriptor) {
  return std::make_shared<HttpConnection>(descriptor, this, /*takes_http2=*/true);
}

void HttpHandler::Receive(HttpExchange* received) {
  auto* exchange = static_cast<Exchange*>(received);
  exchange->Finish();
  if (exchange->method == "OPTIONS") {
    return Write(exchange, PreflightAnswer(exchange->Header("Access-Control-Request-Headers"),
                                           exchange->Header("WebHook-Request-Origin")));
  }
  if (ServePage(exchange)) return;
  if (host_->options().copies != nullptr && exchange->path == kCopiesPath) {
    return ServeCopies(exchange);
  }
  if (host_->options().reception == nullptr) {
    return Write(
        exchange,
        ProblemAnswer(404, "this port serves only /livez, /readyz, /metrics, and /status"));
  }
  exchange->received_us = host_->options().reception->NowUs();
  if (host_->options().agents != nullptr && exchange->path == kAgentStatusPath &&
      exchange->method == "POST") {
    return ServeAgentStatus(exchange);
  }
  if (host_->options().agent_writes != nullptr && exchange->path == kAgentSealPath &&
      exchange->method == "POST") {
    return ServeAgentSeal(exchange);
  }
  ServeDialect(exchange);
}

bool HttpHandler::ServePage(Exchange* exchange) {
  if (exchange->method != "GET" && exchange->method != "HEAD") return false;
  const EdgeHostOptions& options = host_->options();
  const bool is_metrics = options.serve_metrics && exchange->path == "/metrics";
  const bool is_status = options.serve_metrics && options.status && exchange->path == "/status";
  if (exchange->path == "/livez") {
    Write(exchange, {.content_type = "text/plain", .body = "alive\n"});
  } else if (IsReadyPage(exchange->path)) {
    const std::string why = host_->NotReady();
    Write(exchange, {.status = why.empty() ? 200 : 503,
                     .content_type = "text/plain",
                     .body = (why.empty() ? "ready" : why) + "\n"});
  } else if (!is_metrics && !is_status) {
    return false;
  } else if (!HasKnownHost(*host_, *exchange)) {
    Write(exchange,
          ProblemAnswer(403, fmt::format("the host name '{}' is unknown: add it to "
                                         "http_names in the collector's configuration",
                                         ParseHostHeader(exchange->Header("Host")).name)));
  } else {
    exchange->origin_refused = true;  // only senders' pages may read responses
    Write(exchange, {.content_type = is_status ? "application/json" : kMetricsType,
                     .body = is_status ? options.status() : host_->metrics()->Render()});
  }
  return true;
}

// Another collector, which shows the key that they share.
void HttpHandler::ServeCopies(Exchange* exchange) {
  CopyService* copies = host_->options().copies;
  std::string_view key = exchange->Header("Authorization");
  const bool bearer = key.starts_with(kBearer);
  if (bearer) key.remove_prefix(kBearer.size());
  if (!bearer || !copies->Knows(key)) {
    exchange->keep_alive = false;
    host_->metrics()->CountRefusal(401);
    return Write(
        exchange,
        ProblemAnswer(401, "wrong key: the collectors in [replica] need the same key_file"));
  }
  if (exchange->method != "POST") return Write(exchange, ProblemAnswer(404, "want POST"));
  Hold(exchange);
  copies->Handle(Bytes(exchange->body), [this, exchange](Bytes reply) {
    exchange->own_answer =
        EdgeAnswer{.content_type = "application/octet-stream", .body = std::move(reply)};
    Complete(exchange);
  });
}

// False: the request is answered. It uses no quota, so an agent that is over its quota still
// reports and seals.
bool HttpHandler::IdentifyAgent(Exchange* exchange, Admission* admission) {
  const std::string key = NativeChunk().KeyOf(*exchange);
  const std::string address = ClientAddressOf(*host_, exchange);
  const EdgeOutcome known =
      host_->options().reception->Identify({.key = key,
                                            .origin = exchange->Header("Origin"),
                                            .address = address,
                                            .received_us = exchange->received_us,
                                            .is_foreign_page = IsOfAForeignPage(*host_, *exchange)},
                                           admission);
  if (!known.status.ok()) {
    Write(exchange, ProblemAnswer(401, Message(known.status)));
    return false;
  }
  if (admission->snapshot->table->tenant(admission->tenant).packed_chunks) return true;
  Write(exchange, ProblemAnswer(403, "an agent needs a tenant with packed_chunks"));
  return false;
}

void HttpHandler::ServeAgentStatus(Exchange* exchange) {
  Admission admission;
  if (!IdentifyAgent(exchange, &admission)) return;
  const Tenant& tenant = admission.snapshot->table->tenant(admission.tenant);
  StatusOr<std::string> body = host_->options().agents->Hear(tenant.name, exchange->body);
  if (!body.ok()) return Write(exchange, ProblemAnswer(400, Message(body.status())));
  Write(exchange, {.content_type = "application/json", .body = *std::move(body)});
}

void HttpHandler::ServeAgentSeal(Exchange* exchange) {
  Admission admission;
  if (!IdentifyAgent(exchange, &admission)) return;
  Hold(exchange);
  host_->options().agent_writes->PassSeal(
      admission.snapshot->table->tenant(admission.tenant), admission.key, exchange->body,
      [this, exchange](const Status& status) {
        exchange->own_answer =
            AnswerOr({.status = status}, JsonAnswer(200, std::string(kSealedBody)));
        Complete(exchange);
      });
}

// False: it could not be unpacked, and is answered.
bool HttpHandler::Unpack(Exchange* exchange) {
  std::string_view header = exchange->Header("Content-Encoding");
  if (exchange->dialect->IsGrpc(*exchange)) {
    const StatusOr<GrpcMessage> message = GrpcMessageOf(*exchange);
    if (!message.ok()) {
      AnswerWith(exchange, message.status());
      return false;
    }
    exchange->body = message->bytes;
    header = message->coding;
  }
  if (header.empty()) return true;
  const auto coding = ParseContentCoding(header);
  if (!coding.ok()) {
    AnswerWith(exchange, coding.status());
    return false;
  }
  if (*coding == ContentCoding::kIdentity) return true;
  const EdgeLimits& limits = host_->options().limits;
  const Status unpacked = unpacker_.Unpack(
      *coding, exchange->body,
      {.max_bytes = limits.max_unpacked_bytes, .max_ratio = limits.max_unpack_ratio},
      exchange->unpacked());
  if (!unpacked.ok()) {
    exchange->body = {};
    AnswerWith(exchange, unpacked);
    return false;
  }
  exchange->UseUnpacked();
  return TakeMemory(exchange, exchange->body.size());
}

// For what a request takes beside its body as sent. False: there is too much of it under way, and
// the request is answered.
bool HttpHandler::TakeMemory(Exchange* exchange, std::size_t bytes) {
  if (bytes <= kUncountedBytes) return true;
  if (host_->TakeBodyBytes(bytes)) {
    exchange->taken_bytes += bytes;
    return true;
  }
  exchange->ClearEvents();
  AnswerWith(exchange, Unavailable("{}", kNoRoomForBody));
  return false;
}

void HttpHandler::AnswerWith(Exchange* exchange, Status status) {
  exchange->outcome = {.status = std::move(status), .events = &exchange->events};
  Answer(exchange);
}

void HttpHandler::SayWhatIsHere(Exchange* exchange) {
  host_->metrics()->CountRequest(CollectorMetrics::kNoDialect, NotFound("no route"));
  if (const auto refusal = RefuseOtherOtlp(*exchange)) return Write(exchange, *refusal);
  const std::string methods = MethodsOf(exchange);
  if (methods.empty()) return Write(exchange, ProblemAnswer(404, NothingHere(*exchange)));
  EdgeAnswer answer = ProblemAnswer(405, fmt::format("want {}", methods));
  answer.headers.emplace_back("Allow", methods);
  Write(exchange, answer);
}

void HttpHandler::ServeDialect(Exchange* exchange) {
  exchange->dialect = FindDialect(*exchange);
  if (exchange->dialect == nullptr && exchange->path.size() > 1 && exchange->path.ends_with('/')) {
    exchange->path.remove_suffix(1);
    exchange->dialect = FindDialect(*exchange);
  }
  if (exchange->dialect == nullptr) return SayWhatIsHere(exchange);
  if (!Unpack(exchange)) return;
  exchange->dialect = exchange->dialect->OfBody(*exchange);
  if (exchange->dialect == nullptr) return SayWhatIsHere(exchange);
  if (!exchange->dialect->NeedsKey(*exchange)) {
    const std::string why = host_->NotReady();
    return AnswerWith(exchange, why.empty() ? OkStatus() : Unavailable("{}", why));
  }
  Try(exchange);
}

void HttpHandler::Try(Exchange* exchange) {
  exchange->waits = false;
  const std::string key = exchange->dialect->KeyOf(*exchange);
  const std::string address = ClientAddressOf(*host_, exchange);
  const EventSource source{.key = key,
                           .origin = exchange->Header("Origin"),
                           .address = address,
                           .user_agent = exchange->Header("User-Agent"),
                           .received_us = exchange->received_us,
                           .bytes = exchange->body.size(),
                           .hears_rejections = exchange->dialect->TellsRejections(*exchange),
                           .is_foreign_page = IsOfAForeignPage(*host_, *exchange)};
  if (!exchange->admission) {
    if (!Admit(exchange, source)) return Answer(exchange);
    if (exchange->dialect == &NativeChunk()) {
      return KeepChunk(exchange, source, *exchange->admission);
    }
    if (!Decode(exchange)) return Answer(exchange);
    if (!TakeMemory(exchange, exchange->events.held_bytes())) return;
  }
  Hold(exchange);
  host_->options().reception->Keep(*exchange->admission, source, &exchange->events, &scratch_,
                                   [this, exchange](EdgeOutcome outcome) {
                                     exchange->outcome = std::move(outcome);
                                     Complete(exchange);
                                   });
}

// False: the outcome says why not.
bool HttpHandler::Admit(Exchange* exchange, const EventSource& source) {
  Admission admission;
  exchange->outcome = host_->options().reception->Admit(source, &admission);
  exchange->outcome.events = &exchange->events;
  if (exchange->outcome.status.ok()) exchange->outcome.status = host_->options().check_spool();
  if (!exchange->outcome.status.ok()) return false;
  exchange->mirror_per_million =
      admission.snapshot->table->tenant(admission.tenant)
          .mirror_per_million.value_or(host_->options().mirror_per_million);
  exchange->admission = std::move(admission);
  return true;
}

bool HttpHandler::Decode(Exchange* exchange) {
  exchange->key_is_known = exchange->admission->key_is_known;
  exchange->user_agents = host_->options().reception->user_agents();
  exchange->user_agent_cache = &user_agent_cache_;
  exchange->outcome.status = exchange->dialect->Decode(*exchange, &exchange->events);
  if (exchange->outcome.status.ok()) return true;
  exchange->ClearEvents();  // nothing of a request that cannot be read is taken
  return false;
}

// Whether it stays here until there is room, and is tried again then.
bool HttpHandler::LetWait(Exchange* exchange) {
  constexpr Duration kMostBetween = std::chrono::seconds(5);  // room may come before it is expected
  if (!exchange->outcome.may_wait || !host_->MayWait()) return false;
  const Instant now = SystemClock().Now();
  if (exchange->refuse_at == Instant()) {
    exchange->refuse_at = now + exchange->dialect->Patience(*exchange);
  }
  exchange->waits = now < exchange->refuse_at;
  exchange->try_at = now + std::min(exchange->outcome.retry_after, kMostBetween);
  return exchange->waits;
}

void HttpHandler::TryAgain(HttpExchange* waiting, bool client_is_there) {
  auto* exchange = static_cast<Exchange*>(waiting);
  if (client_is_there) return Try(exchange);
  exchange->waits = exchange->outcome.may_wait = false;
  Answer(exchange);
}

void HttpHandler::KeepChunk(Exchange* exchange, const EventSource& source,
                            const Admission& admission) {
  Hold(exchange);
  host_->options().reception->KeepChunk(admission, source,
                                        {.key = ChunkKeyOf(*exchange),
                                         .crc = exchange->Header(kChunkCrcHeader),
                                         .value = exchange->body,
                                         .seals = !exchange->Header(kSealsHeader).empty()},
                                        [this, exchange](EdgeOutcome outcome) {
                                          exchange->outcome = std::move(outcome);
                                          Complete(exchange);
                                        });
}

// What was accepted, that is, and no copy itself.
void HttpHandler::OfferToMirror(const Exchange& exchange) {
  Mirror* mirror = host_->options().mirror;
  const bool accepted =
      exchange.outcome.status.ok() &&
      (exchange.events.empty() || exchange.events.rejected() < exchange.events.size());
  if (mirror == nullptr || !accepted || !exchange.Header(kMirroredHeader).empty()) return;
  const std::uint64_t place = Hash64(exchange.request.body()) % kMirrorMillion;
  if (place >= exchange.mirror_per_million) return;
  mirror->Offer(exchange);
}

void HttpHandler::Answer(HttpExchange* completed) {
  auto* exchange = static_cast<Exchange*>(completed);
  const EdgeOutcome& outcome = exchange->outcome;
  if (exchange->own_answer) return Write(exchange, *std::exchange(exchange->own_answer, {}));
  if (LetWait(exchange)) return;
  OfferToMirror(*exchange);
  exchange->origin_refused = outcome.status.code() == StatusCode::kPermissionDenied;
  host_->metrics()->CountRequest(
      exchange->dialect->name(), outcome.status,
      exchange->admission ? exchange->admission->bucket() : std::string_view());
  Write(exchange, exchange->dialect->Answer(*exchange, outcome));
}

void HttpHandler::Refuse(HttpExchange* refused, int status, std::string_view text) {
  auto* exchange = static_cast<Exchange*>(refused);
  if (!exchange->request.method().empty()) exchange->FinishHead();
  host_->metrics()->CountRefusal(status, text);
  const Status why = StatusOfRefusal(status, text);
  const bool is_known =
      !why.ok() && !exchange->path.empty() && host_->options().reception != nullptr;
  const Dialect* dialect = is_known ? FindDialect(*exchange) : nullptr;
  if (dialect == nullptr) return Write(exchange, ProblemAnswer(status, text));
  exchange->outcome = {.status = why, .events = &exchange->events};
  Write(exchange, dialect->Answer(*exchange, exchange->outcome));
}

void HttpHandler::Write(Exchange* exchange, const EdgeAnswer& answer) {
  WriteAnswer(answer,
              {.origin = exchange->origin_refused ? std::string_view() : exchange->Header("Origin"),
               .may_ask = !IsOfAPage(*exchange),
               .retry_after = exchange->outcome.retry_after},
              exchange);
}

}  // namespace carillon
