#include "client/write/writer_name.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include <fmt/format.h>

#include "base/hash.h"
#include "base/model/chunk_info.h"
#include "base/random.h"

namespace carillon {

std::string DefaultWriterName(std::string_view kind, std::string_view host,
                              std::initializer_list<std::string_view> parts) {
  std::string text = fmt::format("{}.{}", kind, host);
  for (const std::string_view part : parts) {
    if (!part.empty() && part != "cell0") text += fmt::format(".{}", part);
  }
  return WriterNameOf(text);
}

std::string WriterName::NameOf(int slot) const {
  return WriterNameOf(slot == 1 ? base_ : fmt::format("{}.slot{}", base_, slot));
}

WriterName::Lock WriterName::TryLock(std::string_view purpose, int slot) const {
  const int socket = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (socket < 0) return nullptr;
  const Lock lock(new int(socket), [](const int* owned) {
    ::close(*owned);
    delete owned;
  });
  const std::string path = fmt::format("carillon-{}-{:016x}", purpose,
                                       Hash64(fmt::format("{}:{}:{}", bucket_, dc_, NameOf(slot))));
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  path.copy(&address.sun_path[1], sizeof address.sun_path - 1);
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + path.size());
  return ::bind(socket, reinterpret_cast<const sockaddr*>(&address), size) == 0 ? lock : nullptr;
}

std::string WriterName::Take() {
  const std::lock_guard guard(mutex_);
  for (int slot = 1; slot <= kMaxSlots && name_.empty(); ++slot) {
    lock_ = TryLock("name", slot);
    if (lock_ == nullptr) continue;
    in_use_ = TryLock("writer", slot);
    name_ = NameOf(slot);
  }
  if (name_.empty()) {
    name_ = WriterNameOf(fmt::format("{}.{:08x}", base_, static_cast<std::uint32_t>(RandomSeed())));
  }
  return name_;
}

void WriterName::ForEachFree(bool releases,
                             const std::function<void(const std::string&, Lock)>& visit) {
  int highest = kMaxSlots;
  while (highest > 1 && TryLock("writer", highest) != nullptr) --highest;
  if (releases) {
    const std::lock_guard guard(mutex_);
    name_.clear();
    in_use_ = lock_ = nullptr;
  }
  for (int slot = 1; slot <= std::min(2 * highest, kMaxSlots); ++slot) {
    if (Lock lock = TryLock("name", slot)) visit(NameOf(slot), std::move(lock));
  }
}

}  // namespace carillon
