#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "base/time/clock.h"

namespace carillon {

// What clients of a server may do. Each limit has an answer of its own.
struct ServerLimits {
  std::size_t max_connections = 10'000;                // beyond it: 503, and closed
  std::uint32_t max_header_bytes = 64 * 1024;          // 431
  std::size_t max_headers = 100;                       // 431
  std::size_t max_body_bytes = std::size_t{20} << 20;  // as it is sent: 413
  // Of requests under way, in all: bodies, and what a service makes of them: 503.
  std::size_t max_bodies_bytes = std::size_t{256} << 20;
  std::size_t max_pipelined = 64;  // requests of a connection under way; then it is not read
  Duration header_timeout = std::chrono::seconds(5);  // from its first byte, or the accept
  Duration body_timeout = std::chrono::seconds(30);   // unless it comes faster than:
  std::size_t min_body_bytes_per_second = 1024;
  // Between requests, from the answer on: longer than a load balancer keeps a connection for its
  // next request. While connections run short it is less: see IdlePatience.
  Duration idle_timeout = std::chrono::seconds(650);
  Duration least_idle_timeout = std::chrono::seconds(5);
  // Without any progress; of a body that is streamed, for each 256 KiB.
  Duration write_timeout = std::chrono::seconds(30);
};

// While memory for responses is short, a client of any protocol may stop reading for so long.
inline constexpr Duration kStalledReaderTimeout = std::chrono::seconds(5);

// How long a connection may be idle while `connections` are open: idle_timeout, and from three
// quarters of max_connections on evenly less, down to least_idle_timeout when all are taken.
Duration IdlePatience(const ServerLimits& limits, std::size_t connections);

}  // namespace carillon
