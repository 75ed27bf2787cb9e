#include "server/http/http_server.h"

#include <algorithm>
#include <utility>

#include "base/loopback.h"
#include "net/http/socket_server.h"
#include "server/http/route_service.h"

namespace carillon {
namespace {

constexpr std::size_t kMaxThreads = 16;

}  // namespace

std::size_t MaxFollowersFor(std::uint64_t memory_bytes, std::size_t max_connections) {
  constexpr std::uint64_t kMemoryPerFollower = std::uint64_t{32} << 20;
  const std::size_t fitting =
      std::min<std::size_t>(memory_bytes / kMemoryPerFollower, max_connections / 2);
  return std::max(fitting, HttpLimits().max_followers);
}

StatusOr<std::unique_ptr<HttpServer>> HttpServer::Start(const HttpServerOptions& options,
                                                        ServerCore* core, QueryService* queries,
                                                        MemberReports* members,
                                                        CatalogService* catalog) {
  if (options.threads < 1 || options.threads > kMaxThreads) {
    return InvalidArgument("the number of HTTP threads is {}; expected 1 to {}", options.threads,
                           kMaxThreads);
  }
  ASSIGN_OR_RETURN(const SocketAddress at, ParseSocketAddress(options.address));
  const bool is_private = IsLoopback(ToString(at));
  if (!is_private && !options.insecure_public && options.tls.takes_plain()) {
    return FailedPrecondition(
        "the HTTP address {} is not a loopback address: logins there need TLS", options.address);
  }
  auto host = std::make_unique<RouteHost>(RouteContext{.core = core,
                                                       .clock = &core->clock(),
                                                       .queries = queries,
                                                       .members = members,
                                                       .catalog = catalog},
                                          options, is_private);
  const auto make = [host = host.get()](SocketLoop* loop) {
    return std::make_unique<RouteService>(loop, host);
  };
  ASSIGN_OR_RETURN(
      auto server,
      SocketServer::Open({.address = options.address, .threads = options.threads, .in_order = true},
                         host.get(), make));
  server->Start();
  return std::unique_ptr<HttpServer>(new HttpServer(std::move(host), std::move(server)));
}

HttpServer::HttpServer(std::unique_ptr<RouteHost> host, std::unique_ptr<SocketServer> server)
    : host_(std::move(host)), server_(std::move(server)) {}
HttpServer::~HttpServer() {
  Stop();
}

std::string HttpServer::address() const {
  return ToString(server_->address());
}

std::uint16_t HttpServer::port() const {
  return PortOf(server_->address());
}

void HttpServer::Stop() {
  server_->Stop(host_->options().limits.stop_grace);
  host_->context().ingest->Stop();
}

}  // namespace carillon
