#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <memory>

#include "base/process/budget.h"
#include "net/http/server_limits.h"
#include "net/tls/tls_context.h"

namespace carillon {

// The state that all connections of a server share: limits, certificates, and whether the server is
// stopping. Outlives the connections. Threads: any.
class ServerHost {
 public:
  struct Options {
    ServerLimits limits;
    const TlsFiles* tls = nullptr;  // nullptr: no TLS. Outlives this
    bool takes_plain = false;       // also accepts connections without TLS; the first byte decides
    // The memory budget against which the server's responses are counted; null: none. While at
    // least half of it is used, write_timeout() is at most kStalledReaderTimeout.
    std::shared_ptr<const Budget> responses = {};
  };
  explicit ServerHost(const Options& options)
      : options_(options),
        connections_({.limit = options.limits.max_connections}),
        body_bytes_({.limit = options.limits.max_bodies_bytes}) {}
  virtual ~ServerHost() = default;
  ServerHost(const ServerHost&) = delete;
  ServerHost& operator=(const ServerHost&) = delete;

  const ServerLimits& limits() const { return options_.limits; }
  // ServerLimits::write_timeout, or less while memory for responses is short.
  Duration write_timeout() const {
    const bool is_short = options_.responses != nullptr && options_.responses->is_short();
    return is_short ? std::min(limits().write_timeout, kStalledReaderTimeout)
                    : limits().write_timeout;
  }
  // For a connection that is accepted now; nullptr: no TLS.
  std::shared_ptr<const TlsContext> tls() const {
    return options_.tls == nullptr ? nullptr : options_.tls->Current();
  }
  bool takes_plain() const { return options_.takes_plain; }

  // For metrics: a connection was accepted (OK), or turned away for `refusal`; a connection has
  // ended; a connection was closed because its client was too slow.
  virtual void CountConnection(const Status& refusal) = 0;
  virtual void CountEnd() = 0;
  virtual void CountTimeout() = 0;

  // Counts a new connection against ServerLimits::max_connections, until GiveConnection is called.
  // False: the limit is reached.
  bool TakeConnection() {
    const bool taken = connections_.Take(1).ok();
    CountConnection(taken ? OkStatus() : AllConnectionsUsed(limits().max_connections));
    return taken;
  }
  void GiveConnection() {
    connections_.Give(1);
    CountEnd();
  }
  std::size_t connections() const { return connections_.used(); }
  // Reserves `bytes` of the memory limit for request bodies. False: they do not fit.
  bool TakeBodyBytes(std::size_t bytes) { return body_bytes_.Take(bytes).ok(); }
  void GiveBodyBytes(std::size_t bytes) { body_bytes_.Give(bytes); }
  std::size_t body_bytes() const { return body_bytes_.used(); }

  // The number of requests that threads other than the event loops are still working on. The server
  // waits for them before it stops.
  std::atomic<std::size_t>& under_way() { return under_way_; }
  // While the server drains, a connection takes no further request after its response.
  bool draining() const { return draining_; }
  void Drain() { draining_ = true; }

 private:
  const Options options_;
  Budget connections_;
  Budget body_bytes_;
  std::atomic<std::size_t> under_way_{0};
  std::atomic<bool> draining_{false};
};

}  // namespace carillon
