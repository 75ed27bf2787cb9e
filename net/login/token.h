#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

// Tokens: what programs show instead of a password. A token is 256 random bits, so that its SHA-256
// gives nothing away and nobody guesses one.
namespace carillon {

inline constexpr std::size_t kTokenBytes = 32;
inline constexpr char kTokenPrefix[] = "ct_";

// "ct_" and 43 characters of URL-safe base64. Requires: kTokenBytes of chance.
std::string TokenText(std::string_view random);

std::array<std::uint8_t, 32> HashOfToken(std::string_view token);

}  // namespace carillon
