#include "tools/bench/socket_bytes.h"

#include <array>
#include <filesystem>

#include <linux/tcp.h>  // the C library's tcp_info lacks the bytes
#include <netdb.h>
#include <sys/socket.h>

#include "base/model/chunk_key.h"

namespace carillon {

std::uint64_t SocketBytesWith(const std::string& address) {
  const std::string port = address.substr(address.rfind(':') + 1);
  std::uint64_t bytes = 0;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd", error)) {
    const auto number = ParseDecimal("descriptor", entry.path().filename().string(), 1 << 30);
    const int descriptor = static_cast<int>(number.value_or(0));
    sockaddr_storage storage{};
    auto* const peer = reinterpret_cast<sockaddr*>(&storage);
    socklen_t peer_size = sizeof storage;
    std::array<char, NI_MAXSERV> service{};
    tcp_info info{};
    socklen_t info_size = sizeof info;
    if (::getpeername(descriptor, peer, &peer_size) == 0 &&
        ::getnameinfo(peer, peer_size, nullptr, 0, service.data(), service.size(),
                      NI_NUMERICSERV) == 0 &&
        port == service.data() &&
        ::getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &info, &info_size) == 0) {
      bytes += info.tcpi_bytes_acked + info.tcpi_bytes_received;
    }
  }
  return bytes;
}

}  // namespace carillon
