#include "net/login/token.h"

#include <openssl/sha.h>

#include "base/base64.h"
#include "base/check.h"

namespace carillon {

std::string TokenText(std::string_view random) {
  CHECK(random.size() == kTokenBytes);
  return kTokenPrefix + ToUrlBase64(random);
}

std::array<std::uint8_t, 32> HashOfToken(std::string_view token) {
  std::array<std::uint8_t, 32> hash{};
  SHA256(reinterpret_cast<const unsigned char*>(token.data()), token.size(), hash.data());
  return hash;
}

}  // namespace carillon
