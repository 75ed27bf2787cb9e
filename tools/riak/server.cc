#include "tools/riak/server.h"

#include <utility>

#include <boost/asio/post.hpp>
#include <boost/asio/thread_pool.hpp>

#include "base/loopback.h"
#include "tools/riak/port.h"

namespace carillon::riak {
namespace {

constexpr Duration kStopGrace = std::chrono::seconds(2);

// The gateway has no metrics.
class QuietHost final : public ServerHost {
 public:
  QuietHost() : ServerHost({}) {}
  void CountConnection(const Status& /*refusal*/) override {}
  void CountEnd() override {}
  void CountTimeout() override {}
};

Status CheckListenAddress(const std::string& address) {
  RETURN_IF_ERROR(ParseSocketAddress(address).status());
  if (IsLoopback(address)) return OkStatus();
  return InvalidArgument(
      "{} is not on loopback, and the gateway has neither TLS nor logins; run one on each host "
      "that has a Riak client",
      address);
}

}  // namespace

struct Server::Parts {
  QuietHost protobuf_host;
  QuietHost http_host;
  boost::asio::thread_pool workers{kWorkers};
  std::unique_ptr<SocketServer> protobuf;
  std::unique_ptr<SocketServer> http;
};

StatusOr<std::unique_ptr<Server>> Server::Open(const Addresses& addresses, Gateway* gateway) {
  RETURN_IF_ERROR(CheckListenAddress(addresses.protobuf));
  RETURN_IF_ERROR(CheckListenAddress(addresses.http));
  auto parts = std::make_unique<Parts>();
  const auto run = [workers = &parts->workers](std::function<void()> task) {
    boost::asio::post(*workers, std::move(task));
  };
  const auto open = [&](const std::string& address, ServerHost* host, auto* new_service) {
    const Port port{.host = host, .gateway = gateway, .run = run};
    return SocketServer::Open({.address = address, .threads = 1}, host,
                              [&](SocketLoop* loop) { return new_service(port, loop); });
  };
  ASSIGN_OR_RETURN(parts->protobuf,
                   open(addresses.protobuf, &parts->protobuf_host, &NewProtobufService));
  ASSIGN_OR_RETURN(parts->http, open(addresses.http, &parts->http_host, &NewHttpService));
  parts->protobuf->Start();
  parts->http->Start();
  return std::unique_ptr<Server>(new Server(std::move(parts)));
}

Server::Server(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}

Server::~Server() {
  parts_->protobuf->Stop(kStopGrace);
  parts_->http->Stop(kStopGrace);
  parts_->workers.join();
}

Server::Addresses Server::addresses() const {
  return {.protobuf = ToString(parts_->protobuf->address()),
          .http = ToString(parts_->http->address())};
}

}  // namespace carillon::riak
