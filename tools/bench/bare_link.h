#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "base/status.h"

struct ssl_ctx_st;
struct ssl_st;

namespace carillon {

// One end of a loopback connection with blocking calls. Threads: one caller at a time, which has
// blocked SIGPIPE; Shutdown from any.
class BareSocket {
 public:
  BareSocket() = default;
  ~BareSocket();
  BareSocket(const BareSocket&) = delete;
  BareSocket& operator=(const BareSocket&) = delete;

  // These transfer all `size` bytes. UNAVAILABLE: the connection has ended.
  Status Send(const char* bytes, std::size_t size);
  Status Receive(char* bytes, std::size_t size);
  // Makes the calls at both ends fail, including those that wait.
  void Shutdown() const;

 private:
  friend class BareNetwork;

  int socket_ = -1;
  ssl_st* tls_ = nullptr;
};

struct BareLink {
  BareSocket client;
  BareSocket server;
};

// Makes the connections of the bare job. With TLS they use OpenSSL's own socket calls, and the
// cipher of the nodes. Threads: one caller at a time.
class BareNetwork {
 public:
  // `certs`: the directory of a node's certificate; empty: no TLS.
  static StatusOr<BareNetwork> Make(const std::string& certs);

  // The handshake is a part of the first call at each end.
  Status Connect(BareLink* link) const;

 private:
  std::shared_ptr<ssl_ctx_st> context_;
};

}  // namespace carillon
