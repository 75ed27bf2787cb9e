#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "net/tls/tls_door.h"
#include "server/http/request_guard.h"
#include "server/shell/server_core.h"

namespace carillon {

// What clients may do; every limit has an answer of its own (docs/reference/HTTP.md).
struct HttpLimits {
  std::size_t max_connections = 1024;
  std::size_t max_streams = 64;                                     // bodies of events at once
  std::size_t max_followers = 32;                                   // likewise, without an end
  std::uint32_t max_header_bytes = 16 * 1024;                       // 431
  std::size_t max_body_bytes = (std::size_t{8} << 20) + 64 * 1024;  // 413; routes may take less
  std::size_t max_bodies_bytes = std::size_t{256} << 20;  // of requests being read or answered
  Duration header_timeout = std::chrono::seconds(5);      // from the first byte, or the accept
  // The next three as in ServerLimits.
  Duration body_timeout = std::chrono::seconds(30);
  Duration idle_timeout = std::chrono::seconds(650);
  Duration write_timeout = std::chrono::seconds(30);
  Duration stop_grace = std::chrono::seconds(5);  // for what is under way at Stop
};

// The `max_followers` of a node that may use `memory_bytes`. A tail can remember about 5 MiB of
// chunks, and writers need connections too.
std::size_t MaxFollowersFor(std::uint64_t memory_bytes, std::size_t max_connections);

class CatalogService;
class FollowService;
class IngestService;
class MemberReports;
class QueryService;
class RouteHost;
class SocketServer;

struct HttpServerOptions {
  std::string address = "127.0.0.1:7481";  // IP:PORT; port 0 picks one
  // Other than loopback without TLS, only when spelled out.
  bool insecure_public = false;
  HostNames names = {};
  std::size_t threads = 2;  // 1..16; one decodes while another answers
  HttpLimits limits;
  std::shared_ptr<IngestService> ingest = {};  // stops with the server; null: one of its own
  std::shared_ptr<FollowService> follow = {};  // null: one of its own
  // HTTPS, beside plain HTTP on the same port. With kRequire a plain request gets 403, unless it
  // comes from this machine. The certificates outlive the server.
  TlsDoor tls;
};

// The REST side of a node: JSON and NDJSON. Threads: Start and Stop one caller, the rest any.
class HttpServer {
 public:
  // Binds, listens, serves. All outlive it; without `queries` no SQL is answered, without `members`
  // nothing of what each says of itself, without `catalog` nothing of views, hooks, and groups.
  // INVALID_ARGUMENT: the address. FAILED_PRECONDITION: it is public. UNAVAILABLE: it is taken.
  static StatusOr<std::unique_ptr<HttpServer>> Start(const HttpServerOptions& options,
                                                     ServerCore* core,
                                                     QueryService* queries = nullptr,
                                                     MemberReports* members = nullptr,
                                                     CatalogService* catalog = nullptr);
  ~HttpServer();  // Stop
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;

  // What was bound: "127.0.0.1:43211".
  std::string address() const;
  std::uint16_t port() const;

  // Takes no more connections, closes those without a request, waits for the others at most
  // limits.stop_grace, and joins the threads.
  void Stop();

 private:
  HttpServer(std::unique_ptr<RouteHost> host, std::unique_ptr<SocketServer> server);

  const std::unique_ptr<RouteHost> host_;
  const std::unique_ptr<SocketServer> server_;
};

}  // namespace carillon
