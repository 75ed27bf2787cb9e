#include "server/http/route_service.h"

#include <algorithm>
#include <utility>

#include "base/process/log.h"
#include "base/reason.h"
#include "net/http/http_connection.h"
#include "server/http/problem_json.h"
#include "server/http/query_string.h"
#include "server/http/web_route.h"

namespace carillon {
namespace {

ServerLimits LimitsOf(const HttpLimits& limits) {
  return {.max_connections = limits.max_connections,
          .max_header_bytes = limits.max_header_bytes,
          .max_body_bytes = limits.max_body_bytes,
          .max_bodies_bytes = limits.max_bodies_bytes,
          .max_pipelined = 1,  // a commit comes after its puts
          .header_timeout = limits.header_timeout,
          .body_timeout = limits.body_timeout,
          .idle_timeout = limits.idle_timeout,
          .write_timeout = limits.write_timeout};
}

RequestSource RequestSourceOf(const HttpExchange& exchange) {
  const IncomingRequest& request = exchange.request;
  const PeerSocket& socket = exchange.connection->socket();
  RequestSource source{.host = std::string(request.Header("Host")),
                       .content_type = std::string(request.Header("Content-Type")),
                       .is_forwarded = request.Count("Forwarded") > 0 ||
                                       request.Count("X-Forwarded-For") > 0 ||
                                       request.Count("Via") > 0,
                       .is_local = socket.is_local(),
                       .authorization = std::string(request.Header("Authorization")),
                       .certificate = socket.certificate(),
                       .address = socket.address()};
  if (request.Count("Origin") > 0) source.origin = request.Header("Origin");
  if (const std::string_view key = request.Header(kSessionHeader);
      !key.empty() && key != kNoSessionKey) {
    source.session_key = key;
    source.cookies = request.Header("Cookie");
  }
  return source;
}

// The Origin decides, because a proxy may add or remove TLS without saying so.
bool ClientHasTls(const HttpExchange& exchange) {
  const IncomingRequest& request = exchange.request;
  if (request.Count("Origin") > 0) return request.Header("Origin").starts_with("https://");
  return exchange.connection->socket().is_encrypted() ||
         request.Header("X-Forwarded-Proto").starts_with("https");
}

std::shared_ptr<Budget> StreamBudget(std::size_t limit) {
  return std::make_shared<Budget>(Budget::Options{
      .limit = limit,
      .refusal =
          ResourceExhausted("too many streaming responses: the limit is {}; retry later", limit)});
}

// `response` with its body charged to `budget`, or else the budget's refusal.
HttpResponse WithinBudget(HttpResponse response, std::shared_ptr<Budget> budget) {
  constexpr std::size_t kFreeBytes = 128 << 10;  // a socket takes so much at once
  if (response.body.size() <= kFreeBytes) return response;
  StatusOr<SharedBytes> body = Charge(std::move(budget), std::move(response.body));
  if (!body.ok()) return Problem(body.status());
  response.body = *std::move(body);
  return response;
}

}  // namespace

RouteHost::RouteHost(RouteContext context, const HttpServerOptions& options, bool is_private)
    : ServerHost({.limits = LimitsOf(options.limits),
                  .tls = options.tls.files,
                  .takes_plain = true,
                  .responses = context.core->budgets().responses}),
      options_(options),
      guard_(options.names, is_private),
      routes_(NodeRoutes()),
      ingest_(
          options.ingest != nullptr
              ? options.ingest
              : std::make_shared<IngestService>(
                    context.core, IngestOptions{.memory_bytes = options.limits.max_bodies_bytes})),
      follow_(options.follow != nullptr
                  ? options.follow
                  : std::make_shared<FollowService>(AskOf(context.core->node()), context.clock)),
      context_([&] {
        context.follow = follow_.get();
        context.ingest = ingest_.get();
        context.streams = StreamBudget(options.limits.max_streams);
        context.followers = StreamBudget(options.limits.max_followers);
        context.dictionaries = &dictionaries_;
        return context;
      }()) {}

void RouteHost::CountConnection(const Status& refusal) {
  context_.core->metrics()->CountConnection("http", refusal);
  CountEnd();
}

void RouteHost::CountEnd() {
  const std::lock_guard lock(mutex_);
  context_.core->metrics()->SetConnections("http", connections());
}

void RouteService::RouteExchange::Clear() {
  HttpExchange::Clear();
  match = {};
  visit = {};
  has_login_form = false;
  outcome = OkStatus();
  bucket.clear();
  gone = nullptr;
}

RouteService::RouteService(SocketLoop* loop, RouteHost* host)
    : HttpService(loop, host), host_(host), context_([&] {
        RouteContext context = host->context();
        context.poster = loop->poster().get();
        return context;
      }()) {}

void RouteService::ReceiveHead(HttpExchange* exchange) {
  IncomingRequest& request = exchange->request;
  const PeerSocket& socket = exchange->connection->socket();
  if (!host_->options().tls.takes_plain() && !socket.is_encrypted() && !socket.is_local()) {
    return Respond(exchange, Problem(MakeStatus(StatusCode::kPermissionDenied,
                                                "this node requires https://, not http://")));
  }
  auto found = host_->routes().Find(request.method(),
                                    TargetOfBrowser(request.target(), request.Header("Accept")));
  if (auto* refusal = std::get_if<HttpResponse>(&found)) {
    return Respond(exchange, std::move(*refusal));
  }
  RouteMatch& match = static_cast<RouteExchange*>(exchange)->match;
  match = std::move(std::get<RouteMatch>(found));
  static_cast<RouteExchange*>(exchange)->has_login_form =
      request.Count(kSessionHeader) > 0 || match.route->kind == RouteKind::kSession;
  RequestSource source = RequestSourceOf(*exchange);
  auto visit = EnterByHttp(context_.core->gate(), match, source);
  if (!visit.ok()) return Respond(exchange, Problem(visit.status()));
  source.is_logged_in = visit->caller->kind != Caller::Kind::kNobody;
  static_cast<RouteExchange*>(exchange)->visit = *std::move(visit);
  if (auto refusal = host_->guard().Refusal(*match.route, source)) {
    return Respond(exchange, *std::move(refusal));
  }
  request.max_body_bytes = std::min(request.max_body_bytes, match.route->max_body_bytes);
}

void RouteService::Receive(HttpExchange* received) {
  auto* exchange = static_cast<RouteExchange*>(received);
  if (exchange->match.route == nullptr) ReceiveHead(exchange);
  if (exchange->answered()) return;
  IncomingRequest& incoming = exchange->request;
  HttpRequest request{.path = std::move(exchange->match.path),
                      .parameter = std::move(exchange->match.parameter),
                      .query = std::move(exchange->match.query),
                      .accept = std::string(incoming.Header("Accept")),
                      .accept_encoding = std::string(incoming.Header("Accept-Encoding")),
                      .if_none_match = std::string(incoming.Header("If-None-Match")),
                      .content_encoding = std::string(incoming.Header("Content-Encoding")),
                      .query_id = std::string(incoming.Header("X-Carillon-Query-Id")),
                      .has_content_range = incoming.Count("Content-Range") > 0,
                      .body = incoming.TakeBody(),
                      .visit = exchange->visit};
  if (incoming.Count(kCrcHeader) > 0) request.crc32c = incoming.Header(kCrcHeader);
  if (incoming.Count(kIdempotencyHeader) > 0) {
    request.idempotency_key = incoming.Header(kIdempotencyHeader);
    request.has_more_idempotency_keys = incoming.Count(kIdempotencyHeader) > 1;
  }
  if (exchange->match.route->kind == RouteKind::kSession) {
    request.host = incoming.Header("Host");
    request.is_https = ClientHasTls(*exchange);
  }
  request.when_client_goes = [exchange](std::function<void()> gone) {
    exchange->gone = std::move(gone);
    exchange->needs_client = true;
  };
  const HttpRoute& route = *exchange->match.route;
  Reply reply = Watched(context_.core->gate(), std::move(exchange->visit), ReplyTo(*exchange));
  const Status known =
      route.reads_query ? OkStatus() : QueryString::Parse(request.query, {}).status();
  if (!known.ok()) return reply(Problem(known));
  route.handler(context_, std::move(request), std::move(reply));
}

Reply RouteService::ReplyTo(const HttpExchange& exchange) {
  const std::weak_ptr<HttpConnection> connection = exchange.connection;
  return [poster = loop()->poster(), connection, number = exchange.number,
          budget = context_.core->budgets().responses](HttpResponse response) {
    const auto shared = std::make_shared<HttpResponse>(WithinBudget(std::move(response), budget));
    poster->Post([connection, number, shared] {
      const auto open = connection.lock();
      HttpExchange* waiting = open == nullptr ? nullptr : open->Find(number);
      if (waiting == nullptr) return;
      Respond(waiting, std::move(*shared));
      open->Continue();
    });
  };
}

void RouteService::Respond(HttpExchange* answered, HttpResponse response) {
  auto* exchange = static_cast<RouteExchange*>(answered);
  exchange->outcome = std::move(response.outcome);
  if (!response.bucket.empty()) exchange->bucket = std::move(response.bucket);
  exchange->gone = nullptr;
  exchange->BeginAnswer(response.status, response.content_type);
  bool says_how_long = false;
  for (const auto& [name, value] : response.headers) {
    // A browser opens its own prompt for the scheme Basic.
    const bool is_for_form = exchange->has_login_form && name == "WWW-Authenticate";
    exchange->AddHeader(name,
                        is_for_form ? R"(Session realm="Carillon")" : std::string_view(value));
    says_how_long = says_how_long || name == "Cache-Control";
  }
  if (!says_how_long) exchange->AddHeader("Cache-Control", "no-store");
  if (response.stream != nullptr) {
    exchange->EndAnswer(std::move(response.stream), response.is_endless);
  } else {
    exchange->EndAnswer(std::move(response.body));
  }
}

void RouteService::Refuse(HttpExchange* exchange, int status, std::string_view text) {
  if (status == 408) {
    Respond(exchange, Problem(status, WithReason(MakeStatus(StatusCode::kDeadlineExceeded, text),
                                                 ErrorReason::kClientsFault)));
  } else if (status == 501) {
    Respond(exchange, Problem(MakeStatus(StatusCode::kUnimplemented, text)));
  } else if (status == 503) {
    Respond(exchange, Problem(MakeStatus(StatusCode::kResourceExhausted, text)));
  } else {
    Respond(exchange, Problem(status, MakeStatus(StatusCode::kInvalidArgument, text)));
  }
}

void RouteService::Fail(HttpExchange* exchange, const Status& status) {
  Respond(exchange, Problem(status));
}

void RouteService::End(HttpExchange* ended, const Status& status) {
  auto* exchange = static_cast<RouteExchange*>(ended);
  if (exchange->gone) exchange->gone();
  const HttpRoute* route = exchange->match.route;
  const std::string_view name = route == nullptr ? "none" : route->name;
  if (!status.ok() && status.code() != StatusCode::kCancelled) {
    LogError("http: the response body of {} ended early: {}", name, ToString(status));
  }
  host_->context().core->metrics()->ObserveRequest(
      {"http", name, exchange->bucket, SystemClock().Now() - exchange->began},
      status.ok() ? exchange->outcome : status);
}

}  // namespace carillon
