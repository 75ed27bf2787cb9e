#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/time/clock.h"
#include "net/http/server_host.h"
#include "net/http/socket_address.h"
#include "net/http/socket_loop.h"

namespace carillon {

// A connection that was accepted.
class Connection : public LoopMember {
 public:
  ~Connection() override {
    if (counter_ != nullptr) counter_->fetch_sub(1);
  }
  // Begins to serve the connection. Called on the thread of the connection's event loop.
  virtual void Start() = 0;

 private:
  friend class SocketServer;
  std::atomic<std::size_t>* counter_ = nullptr;  // of its loop's connections
};

// Creates the connection objects of one loop.
class LoopService {
 public:
  virtual ~LoopService() = default;
  // Creates the connection for an accepted socket. The connection owns the descriptor, and must
  // release the share of the connection limit that the caller took (ServerHost::TakeConnection).
  // Threads: any.
  virtual std::shared_ptr<Connection> NewConnection(int descriptor) = 0;
  // The bytes sent to a client that is refused at the connection limit.
  virtual std::string_view refusal() const { return {}; }
};

struct SocketServerOptions {
  std::string address;      // IP:PORT; port 0 picks one
  std::size_t threads = 0;  // 1..256; 0: as many as there are cores
  int backlog = 8192;       // the kernel's net.core.somaxconn may be less
  // One thread accepts all connections, in their order of arrival. Otherwise every thread accepts,
  // which is faster.
  bool in_order = false;
};

// Threads that accept connections at one address and serve them. Each has a loop, a service, and,
// without `in_order`, its own listening socket (SO_REUSEPORT). The kernel balances a small number
// of connections badly, so a thread with more than its share passes new ones to another.
//
// Threads: one caller for Open, Start, and Stop; any for the rest.
class SocketServer {
 public:
  using MakeService = std::function<std::unique_ptr<LoopService>(SocketLoop* loop)>;

  // Binds and listens; no client is served before Start. `make` is called once for each thread.
  // `host` outlives the server. INVALID_ARGUMENT: an option is invalid. UNAVAILABLE: the address is
  // taken.
  static StatusOr<std::unique_ptr<SocketServer>> Open(const SocketServerOptions& options,
                                                      ServerHost* host, const MakeService& make);
  ~SocketServer();
  SocketServer(const SocketServer&) = delete;
  SocketServer& operator=(const SocketServer&) = delete;

  // The bound address.
  const SocketAddress& address() const { return address_; }
  // The event loop of the first thread. Before Start, the caller may add its own sockets to it.
  SocketLoop* loop() { return &lanes_.front()->loop; }

  void Start();
  // Stops accepting, finishes the requests in progress, and closes each connection after its
  // response. Closes the remaining connections after `grace`. Requests that other threads hold
  // (ServerHost::under_way) are awaited even beyond `grace`.
  void Stop(Duration grace);

 private:
  // The state of one server thread: its event loop, its service, and its number of connections.
  struct Lane {
    std::unique_ptr<LoopService> service;
    std::atomic<std::size_t> connections{0};
    SocketLoop loop;  // destroyed before the other fields
  };
  explicit SocketServer(ServerHost* host) : host_(host) {}
  void Serve(Lane* lane, int descriptor);

  ServerHost* const host_;
  SocketAddress address_;
  std::vector<std::unique_ptr<Lane>> lanes_;
};

}  // namespace carillon
