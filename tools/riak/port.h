#pragma once

#include <functional>
#include <memory>

#include "net/http/server_host.h"
#include "net/http/socket_server.h"
#include "tools/riak/gateway.h"

// The services that handle the connections of the gateway's two ports.
namespace carillon::riak {

// The dependencies of the code that serves one TCP port of the Riak gateway. They must outlive the
// socket loop and all tasks given to `run`.
struct Port {
  ServerHost* host = nullptr;
  Gateway* gateway = nullptr;
  // Runs a task that may wait for the cluster, on another thread.
  std::function<void(std::function<void()>)> run;
};

// The services for Riak's Protocol Buffers and HTTP protocols. Both answer the requests of a
// connection one after the other, and stream lists of keys as fast as the client reads them.
std::unique_ptr<LoopService> NewProtobufService(const Port& port, SocketLoop* loop);
std::unique_ptr<LoopService> NewHttpService(const Port& port, SocketLoop* loop);

}  // namespace carillon::riak
