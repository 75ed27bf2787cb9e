#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <memory>

#include "base/process/budget.h"
#include "net/http/server_limits.h"
#include "net/tls/tls_context.h"

namespace carillon {

// What all connections of a server share: room, certificates, and whether it stops. Outlives them.
// Threads: any.
class ServerHost {
 public:
  struct Options {
    ServerLimits limits;
    const TlsFiles* tls = nullptr;  // nullptr: no TLS. Outlives this
    bool takes_plain = false;       // beside TLS: a connection's first byte tells which it is
    // What the services charge for responses; null: nothing. See write_timeout().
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

  // For metrics: a connection was accepted or, for want of room, turned away; one has ended; one
  // was closed because its client was too slow.
  virtual void CountConnection(bool taken) = 0;
  virtual void CountEnd() = 0;
  virtual void CountTimeout() = 0;

  // Room for one more connection, to be given back. False: there is none.
  bool TakeConnection() {
    const bool taken = connections_.Take(1).ok();
    CountConnection(taken);
    return taken;
  }
  void GiveConnection() {
    connections_.Give(1);
    CountEnd();
  }
  std::size_t connections() const { return connections_.used(); }
  // The same for `bytes` of requests.
  bool TakeBodyBytes(std::size_t bytes) { return body_bytes_.Take(bytes).ok(); }
  void GiveBodyBytes(std::size_t bytes) { body_bytes_.Give(bytes); }
  std::size_t body_bytes() const { return body_bytes_.used(); }

  // What has to come back before the server ends: requests that others hold.
  std::atomic<std::size_t>& under_way() { return under_way_; }
  // No more requests on connections that have been answered.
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
