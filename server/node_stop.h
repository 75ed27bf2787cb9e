#pragma once

#include <atomic>
#include <future>
#include <memory>
#include <vector>

#include "server/api/grpc_server.h"
#include "server/http/http_server.h"
#include "server/shell/server_core.h"

namespace carillon {

// Takes a node out of service without failing the requests that it has accepted. Call Drain, stop
// the node's services, and then call AwaitPorts. Threads: one caller.
class NodeStop {
 public:
  // Requires: the node's APIs have not started, and `core` has a RequestLog.
  explicit NodeStop(ServerCore* core);

  // Fails /readyz, and goes on serving for `notice`. Then closes the ports, and returns when the
  // running requests have ended or `grace` has passed. `http` may be null.
  void Drain(Duration notice, HttpServer* http, GrpcServer* grpc, Duration grace);
  // Waits for the remaining requests, such as streams, which end when their services stop.
  void AwaitPorts();

 private:
  const ServerCore* const core_;
  const std::shared_ptr<std::atomic<bool>> is_stopping_;  // shared with the core
  std::vector<std::future<void>> closing_ports_;
};

}  // namespace carillon
