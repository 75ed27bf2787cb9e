#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "base/time/clock.h"

struct ssl_st;  // OpenSSL's SSL

namespace carillon {

// Finds the clients whose TLS handshakes keep failing. A scanner's short burst does not count, nor
// does a client that also succeeds, such as a browser whose user accepts the certificate.
//
// Threads: any, at once. Memory: at most kMaxClients entries; further clients are not watched.
class HandshakeWatch {
 public:
  // Failures count when they have lasted so long, and until there was none for so long.
  static constexpr Duration kLasting = std::chrono::seconds(30);
  static constexpr std::uint64_t kMinFailures = 3;
  static constexpr std::size_t kMaxClients = 1000;

  using Client = std::pair<std::string, std::string>;  // its IP, and our port
  struct Failing {
    Client client;
    std::string error;  // of the last failure
  };

  void HandleFailure(const Client& client, std::string error, Instant now);
  void HandleSuccess(const Client& client);
  std::vector<Failing> Lasting(Instant now) const;

 private:
  struct Spell {
    Instant first;
    Instant last;
    std::uint64_t failures = 0;
    std::string error = {};
  };

  mutable std::mutex mutex_;
  std::map<Client, Spell> spells_;
};

// Has the handshakes of all connections that this process has passed to WatchHandshake.
HandshakeWatch& AcceptedHandshakes();

// Reports the handshake of an accepted connection to AcceptedHandshakes. It has failed if either
// side sends a fatal alert.
void WatchHandshake(ssl_st* connection, int descriptor);

}  // namespace carillon
