#include "base/text/base64.h"

#include <absl/strings/escaping.h>

namespace carillon {

std::string ToBase64(std::string_view bytes) {
  return absl::Base64Escape({bytes.data(), bytes.size()});
}

std::string ToUrlBase64(std::string_view bytes) {
  return absl::WebSafeBase64Escape({bytes.data(), bytes.size()});
}

std::optional<std::string> FromBase64(std::string_view text) {
  std::string bytes;
  // Abseil also takes spaces, and a missing padding.
  const bool is_exact =
      absl::Base64Unescape({text.data(), text.size()}, &bytes) && ToBase64(bytes) == text;
  return is_exact ? std::optional(std::move(bytes)) : std::nullopt;
}

}  // namespace carillon
