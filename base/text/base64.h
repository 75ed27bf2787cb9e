#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace carillon {

// RFC 4648, with padding.
std::string ToBase64(std::string_view bytes);
// Encodes as URL-safe Base64: with '-' and '_' for '+' and '/', and without padding.
std::string ToUrlBase64(std::string_view bytes);
// nullopt: not what ToBase64 makes.
std::optional<std::string> FromBase64(std::string_view text);

}  // namespace carillon
