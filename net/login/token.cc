#include "net/login/token.h"

#include <algorithm>

#include <openssl/sha.h>

#include "base/check.h"
#include "net/login/base64.h"

namespace carillon {

std::string TokenText(std::string_view random) {
  CHECK(random.size() == kTokenBytes);
  std::string text = ToBase64(random);
  text.pop_back();  // its padding
  std::replace(text.begin(), text.end(), '+', '-');
  std::replace(text.begin(), text.end(), '/', '_');
  return kTokenPrefix + text;
}

std::array<std::uint8_t, 32> HashOfToken(std::string_view token) {
  std::array<std::uint8_t, 32> hash{};
  SHA256(reinterpret_cast<const unsigned char*>(token.data()), token.size(), hash.data());
  return hash;
}

}  // namespace carillon
