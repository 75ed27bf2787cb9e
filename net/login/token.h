#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"

// Tokens, which programs present instead of a password. A token has 256 random bits, so it can be
// neither guessed nor recovered from its SHA-256.
namespace carillon {

inline constexpr std::size_t kTokenBytes = 32;
inline constexpr char kTokenPrefix[] = "ct_";
inline constexpr std::size_t kMaxTokenTextBytes = 1024;

// "ct_" and 43 characters of URL-safe base64. Requires: `random` has kTokenBytes random bytes.
std::string TokenText(std::string_view random);

// Returns the token in `text`, the content of an environment variable or a file, without the
// surrounding white space and a byte order mark. INVALID_ARGUMENT: the token is empty, too long, or
// not one word of printable ASCII, as an HTTP header needs. The message does not quote `text`.
StatusOr<std::string> TrimToken(std::string_view text);

std::array<std::uint8_t, 32> HashOfToken(std::string_view token);

}  // namespace carillon
