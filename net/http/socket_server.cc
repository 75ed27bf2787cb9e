#include "net/http/socket_server.h"

#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <thread>

#include "base/process/resource_limits.h"
#include "net/http/listener.h"

namespace carillon {
namespace {

constexpr std::size_t kMaxThreads = 256;
constexpr auto kLook = std::chrono::milliseconds(5);

}  // namespace

StatusOr<std::unique_ptr<SocketServer>> SocketServer::Open(const SocketServerOptions& options,
                                                           ServerHost* host,
                                                           const MakeService& make) {
  const std::size_t threads =
      options.threads > 0 ? options.threads : std::min(UsableCores(), kMaxThreads);
  if (threads > kMaxThreads) {
    return InvalidArgument("invalid number of threads {}: expected 1 to {}", threads, kMaxThreads);
  }
  ASSIGN_OR_RETURN(SocketAddress at, ParseSocketAddress(AddressToListenOn(options.address)));
  RETURN_IF_ERROR(CheckPortIsFree(at));
  std::unique_ptr<SocketServer> server(new SocketServer(host));
  for (std::size_t i = 0; i < threads; ++i) {
    auto lane = std::make_unique<Lane>();
    lane->service = make(&lane->loop);
    if (i == 0 || !options.in_order) {
      const auto serve = [server = server.get(), lane = lane.get()](int descriptor) {
        server->Serve(lane, descriptor);
      };
      ASSIGN_OR_RETURN(const auto listener,
                       Listener::Open(&lane->loop, at, options.backlog, serve,
                                      [host] { host->CountConnection(OutOfDescriptors()); }));
      at = server->address_ = listener->address();  // with its port, for the others
      listener->Start();
    }
    server->lanes_.push_back(std::move(lane));
  }
  return server;
}

SocketServer::~SocketServer() {
  Stop(Duration(0));
}

void SocketServer::Start() {
  for (const auto& lane : lanes_) lane->loop.Start();
}

void SocketServer::Serve(Lane* lane, int descriptor) {
  if (!host_->TakeConnection()) {
    // Whoever does not hear it sees the end.
    const std::string_view refusal = lane->service->refusal();
    (void)::send(descriptor, refusal.data(), refusal.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    ::close(descriptor);
    return;
  }
  const auto fewest = std::min_element(
      lanes_.begin(), lanes_.end(),
      [](const auto& one, const auto& other) { return one->connections < other->connections; });
  const std::size_t share = (*fewest)->connections;
  Lane* const chosen = lane->connections > share + share / 8 ? fewest->get() : lane;
  auto connection = chosen->service->NewConnection(descriptor);
  connection->counter_ = &chosen->connections;
  chosen->connections.fetch_add(1);
  if (chosen == lane) return connection->Start();
  chosen->loop.Post([connection = std::move(connection)] { connection->Start(); });
}

void SocketServer::Stop(Duration grace) {
  if (lanes_.empty()) return;
  host_->Drain();
  for (const auto& lane : lanes_) lane->loop.Drain();
  const Instant end = SystemClock().Now() + grace;
  while (host_->connections() > 0 && SystemClock().Now() < end) std::this_thread::sleep_for(kLook);
  while (host_->under_way() > 0) std::this_thread::sleep_for(kLook);
  for (const auto& lane : lanes_) lane->loop.Stop();
  lanes_.clear();
}

}  // namespace carillon
