#include "net/login/token.h"

#include <algorithm>

#include <openssl/sha.h>

#include "base/check.h"
#include "base/text/base64.h"
#include "base/text/text_mark.h"

namespace carillon {

std::string TokenText(std::string_view random) {
  CHECK(random.size() == kTokenBytes);
  return kTokenPrefix + ToUrlBase64(random);
}

StatusOr<std::string> TrimToken(std::string_view text) {
  constexpr std::string_view kWhiteSpace = " \t\r\n";
  ASSIGN_OR_RETURN(text, WithoutMark(text));
  text.remove_prefix(std::min(text.find_first_not_of(kWhiteSpace), text.size()));
  text = text.substr(0, text.find_last_not_of(kWhiteSpace) + 1);
  if (text.empty()) return InvalidArgument("the token is empty");
  const bool is_word = std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
  if (is_word && text.size() <= kMaxTokenTextBytes) return std::string(text);
  return InvalidArgument(
      "invalid token: expected one word of at most {} ASCII characters, such as {}...",
      kMaxTokenTextBytes, kTokenPrefix);
}

std::array<std::uint8_t, 32> HashOfToken(std::string_view token) {
  std::array<std::uint8_t, 32> hash{};
  SHA256(reinterpret_cast<const unsigned char*>(token.data()), token.size(), hash.data());
  return hash;
}

}  // namespace carillon
