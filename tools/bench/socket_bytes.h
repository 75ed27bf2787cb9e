#pragma once

#include <cstdint>
#include <string>

namespace carillon {

// The TCP payload that this process has sent and received on its open connections to the port of
// `address`, which is HOST:PORT.
std::uint64_t SocketBytesWith(const std::string& address);

}  // namespace carillon
