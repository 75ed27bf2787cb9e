#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "base/status.h"

namespace carillon::riak {

class Gateway;

// Serves a Gateway on a port for Protocol Buffers and a port for HTTP, from Open until it is
// destroyed. One thread has the sockets of each port, and kWorkers threads answer the requests.
class Server {
 public:
  static constexpr std::size_t kWorkers = 32;

  struct Addresses {  // IP:PORT each; port 0 picks a free one
    std::string protobuf;
    std::string http;
  };
  // Starts listening. `gateway` must outlive the server. INVALID_ARGUMENT: an address is malformed,
  // or not on loopback. UNAVAILABLE: a port is taken.
  static StatusOr<std::unique_ptr<Server>> Open(const Addresses& addresses, Gateway* gateway);
  // Waits for the requests that are being answered.
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  // The bound addresses.
  Addresses addresses() const;

 private:
  struct Parts;
  explicit Server(std::unique_ptr<Parts> parts);

  const std::unique_ptr<Parts> parts_;
};

}  // namespace carillon::riak
