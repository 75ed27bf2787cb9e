#pragma once

#include <memory>
#include <string>

#include "base/status.h"
#include "base/time/clock.h"
#include "collector/edge/edge_host.h"
#include "net/http/socket_server.h"

namespace carillon {

// The HTTP side of the collector.
//
// Threads: Start and Stop one caller, the rest any.
class EdgeServer {
 public:
  // Binds, listens, serves. `host` outlives it.
  // INVALID_ARGUMENT: an option. UNAVAILABLE: the port is taken.
  static StatusOr<std::unique_ptr<EdgeServer>> Start(const SocketServerOptions& options,
                                                     EdgeHost* host);

  // What was bound: "127.0.0.1:43211".
  std::string address() const { return ToString(server_->address()); }
  // As SocketServer::Stop. Whoever owns the intake sees to it that each request is done.
  void Stop(Duration grace) { server_->Stop(grace); }

 private:
  explicit EdgeServer(std::unique_ptr<SocketServer> server) : server_(std::move(server)) {}

  const std::unique_ptr<SocketServer> server_;
};

}  // namespace carillon
