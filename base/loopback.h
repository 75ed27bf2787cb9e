#pragma once

#include <string>

namespace carillon {

// Whether an address is of this machine alone: "127.0.0.1:80", "[::1]:80", "localhost:80"; not
// "127.example.com:80".
bool IsLoopback(const std::string& address);

// Whether an address stands for all interfaces of a machine: "0.0.0.0:80", "[::]:80".
inline bool IsWildcard(const std::string& address) {
  return address.starts_with("0.0.0.0:") || address.starts_with("[::]:");
}

}  // namespace carillon
