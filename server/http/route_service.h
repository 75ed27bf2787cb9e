#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <string_view>

#include "base/chunk/dictionary_cache.h"
#include "net/http/http_service.h"
#include "server/http/http_caller.h"
#include "server/http/http_server.h"
#include "server/http/request_guard.h"
#include "server/http/router.h"
#include "server/ingest/ingest_service.h"
#include "server/local/follow_service.h"

namespace carillon {

// The state that all connections of a node's HTTP server share. Outlives them. Threads: any.
class RouteHost final : public ServerHost {
 public:
  // Completes `context` with the objects that this host owns. `is_private`: the server listens only
  // on loopback.
  RouteHost(RouteContext context, const HttpServerOptions& options, bool is_private);

  const HttpServerOptions& options() const { return options_; }
  const RequestGuard& guard() const { return guard_; }
  const Routes& routes() const { return routes_; }
  const RouteContext& context() const { return context_; }

  void CountConnection(const Status& refusal) override;
  void CountEnd() override;
  void CountTimeout() override {}

 private:
  const HttpServerOptions options_;
  const RequestGuard guard_;
  const Routes routes_;
  DictionaryCache dictionaries_;
  const std::shared_ptr<IngestService> ingest_;
  const std::shared_ptr<FollowService> follow_;
  const RouteContext context_;  // without a poster
  std::mutex mutex_;            // serializes updates of the metric
};

// Passes the HTTP requests of one event loop (SocketLoop) to the node's routes. A route may respond
// from any thread, even after the client has disconnected or the server has stopped.
class RouteService final : public HttpService {
 public:
  RouteService(SocketLoop* loop, RouteHost* host);

  // Refuses a request early, because of its route or its origin.
  void ReceiveHead(HttpExchange* exchange) override;
  void Receive(HttpExchange* exchange) override;
  void Refuse(HttpExchange* exchange, int status, std::string_view text) override;
  void Fail(HttpExchange* exchange, const Status& status) override;
  void End(HttpExchange* exchange, const Status& status) override;

 private:
  struct RouteExchange final : HttpExchange {
    void Clear() override;

    RouteMatch match;
    Visit visit;
    bool has_login_form = false;  // the client is a page that asks for the password itself
    Status outcome;               // of the response
    std::string bucket;
    std::function<void()> gone;  // called if it ends without a response; may be null
  };

  std::unique_ptr<HttpExchange> NewExchange() override { return std::make_unique<RouteExchange>(); }
  Reply ReplyTo(const HttpExchange& exchange);
  static void Respond(HttpExchange* exchange, HttpResponse response);

  RouteHost* const host_;
  const RouteContext context_;
};

}  // namespace carillon
