#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"

// A password hash, in the format that PostgreSQL keeps in pg_authid for SCRAM-SHA-256 (RFC 5803):
// "SCRAM-SHA-256$4096:SALT$STORED_KEY:SERVER_KEY", with all three parts in base64. It can verify a
// password, and does not reveal it.
//
// Passwords are hashed byte for byte, whereas PostgreSQL first normalizes non-ASCII ones
// (SASLprep).
namespace carillon {

inline constexpr std::size_t kSaltBytes = 16;
inline constexpr std::uint32_t kPasswordIterations = 4096;  // PostgreSQL's; 1 to 2 ms
inline constexpr std::uint32_t kMaxPasswordIterations = 100'000;
inline constexpr std::size_t kLeastPasswordBytes = 8;
inline constexpr std::size_t kMaxPasswordBytes = 1024;

struct StoredPassword {
  std::uint32_t iterations = kPasswordIterations;
  std::string salt;
  std::string stored_key;  // 32 bytes each
  std::string server_key;
};

// Hashes a password for storage, which takes 1 to 2 ms. `salt`: kSaltBytes random bytes.
StoredPassword StorePassword(std::string_view password, std::string_view salt);

std::string ToText(const StoredPassword& password);
// INVALID_ARGUMENT: malformed, or above kMaxPasswordIterations. The message does not quote `text`.
StatusOr<StoredPassword> ParseStoredPassword(std::string_view text);

// Whether `password` is right. Cost: 0.25 to 0.5 us an iteration. Takes as long when it is wrong.
bool Matches(const StoredPassword& stored, std::string_view password);

// INVALID_ARGUMENT: too short, or too long.
Status CheckNewPassword(std::string_view password);

}  // namespace carillon
