#pragma once

#include <atomic>
#include <cstddef>
#include <memory>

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
  };
  explicit ServerHost(const Options& options) : options_(options) {}
  virtual ~ServerHost() = default;
  ServerHost(const ServerHost&) = delete;
  ServerHost& operator=(const ServerHost&) = delete;

  const ServerLimits& limits() const { return options_.limits; }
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
    const bool taken = Take(&connections_, 1, limits().max_connections);
    CountConnection(taken);
    return taken;
  }
  void GiveConnection() {
    connections_.fetch_sub(1);
    CountEnd();
  }
  std::size_t connections() const { return connections_; }
  // The same for `bytes` of requests.
  bool TakeBodyBytes(std::size_t bytes) {
    return Take(&body_bytes_, bytes, limits().max_bodies_bytes);
  }
  void GiveBodyBytes(std::size_t bytes) { body_bytes_.fetch_sub(bytes); }
  std::size_t body_bytes() const { return body_bytes_; }

  // What has to come back before the server ends: requests that others hold.
  std::atomic<std::size_t>& under_way() { return under_way_; }
  // No more requests on connections that have been answered.
  bool draining() const { return draining_; }
  void Drain() { draining_ = true; }

 private:
  static bool Take(std::atomic<std::size_t>* taken, std::size_t amount, std::size_t most) {
    if (taken->fetch_add(amount) + amount <= most) return true;
    taken->fetch_sub(amount);
    return false;
  }

  const Options options_;
  std::atomic<std::size_t> connections_{0};
  std::atomic<std::size_t> body_bytes_{0};
  std::atomic<std::size_t> under_way_{0};
  std::atomic<bool> draining_{false};
};

}  // namespace carillon
