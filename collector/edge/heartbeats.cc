#include "collector/edge/heartbeats.h"

#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

namespace carillon {

StatusOr<std::shared_ptr<Heartbeats>> Heartbeats::Open(SocketLoop* loop, const SocketAddress& at) {
  const int descriptor = ::socket(at.family(), SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  auto opened = std::shared_ptr<Heartbeats>(new Heartbeats(loop, descriptor));
  if (descriptor < 0 || ::bind(descriptor, at.get(), at.size) != 0) {
    return Unavailable("cannot listen for UDP heartbeats on {}: {}", ToString(at),
                       std::strerror(errno));
  }
  return opened;
}

Heartbeats::~Heartbeats() {
  if (descriptor_ >= 0) ::close(descriptor_);
}

void Heartbeats::Start() {
  loop_->Add(shared_from_this());
  loop_->Watch(this, descriptor_, true, false);
}

void Heartbeats::OnReady(bool /*readable*/, bool /*writable*/) {
  constexpr int kMostAtOnce = 64;  // then others get their turn
  for (int i = 0; i < kMostAtOnce && descriptor_ >= 0; ++i) {
    sockaddr_storage from{};
    socklen_t size = sizeof(from);
    auto* address = reinterpret_cast<sockaddr*>(&from);
    char byte = 0;
    const ssize_t got = ::recvfrom(descriptor_, &byte, 1, 0, address, &size);
    if (got < 0 && errno != EINTR) return;
    byte = 0;
    if (got > 0) (void)::sendto(descriptor_, &byte, 1, MSG_NOSIGNAL, address, size);
  }
}

void Heartbeats::Close() {
  const auto self = shared_from_this();
  loop_->Remove(this);
  if (descriptor_ >= 0) ::close(std::exchange(descriptor_, -1));
}

}  // namespace carillon
