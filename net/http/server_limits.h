#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "base/status.h"
#include "base/time/clock.h"

namespace carillon {

// The limits for the clients of a server. Each limit has its own response, noted beside it.
struct ServerLimits {
  std::size_t max_connections = 10'000;                // beyond it: 503, and closed
  std::uint32_t max_header_bytes = 64 * 1024;          // 431
  std::size_t max_headers = 100;                       // 431
  std::size_t max_body_bytes = std::size_t{20} << 20;  // as it is sent: 413
  // For all requests in progress: their bodies, and the data that a service derives from them. 503.
  std::size_t max_bodies_bytes = std::size_t{256} << 20;
  std::size_t max_pipelined = 64;                     // per connection; reading pauses at the limit
  Duration header_timeout = std::chrono::seconds(5);  // from its first byte, or the accept
  Duration body_timeout = std::chrono::seconds(30);   // unless the body arrives faster than this:
  std::size_t min_body_bytes_per_second = 1024;
  // From a response to the next request. It is longer than a load balancer keeps an idle
  // connection, and shrinks while connections are scarce (IdlePatience).
  Duration idle_timeout = std::chrono::seconds(650);
  Duration least_idle_timeout = std::chrono::seconds(5);
  // The connection is closed if a write to the client makes no progress for this long. While a
  // large body or a large piece of a stream waits to be written, only 256 KiB count as progress.
  Duration write_timeout = std::chrono::seconds(30);
};

// While a node is short of memory for responses, it drops an HTTP or gRPC client that has not read
// its response for this long.
inline constexpr Duration kStalledReaderTimeout = std::chrono::seconds(5);

// How long a connection may be idle while `connections` are open. It is idle_timeout up to three
// quarters of max_connections, and then falls linearly to least_idle_timeout at the limit.
Duration IdlePatience(const ServerLimits& limits, std::size_t connections);

// Why a server turns a new connection away. Both are UNAVAILABLE.
Status AllConnectionsUsed(std::size_t max_connections);
Status OutOfDescriptors();

}  // namespace carillon
