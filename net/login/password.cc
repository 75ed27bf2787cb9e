#include "net/login/password.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include "base/check.h"
#include "base/model/chunk_key.h"
#include "base/text/base64.h"
#include "base/text/split.h"

namespace carillon {
namespace {

constexpr std::string_view kScheme = "SCRAM-SHA-256$";
constexpr std::size_t kKeyBytes = SHA256_DIGEST_LENGTH;

unsigned char* Bytes(std::string* text) {
  return reinterpret_cast<unsigned char*>(text->data());
}
const unsigned char* Bytes(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

std::string Salted(std::string_view password, std::string_view salt, std::uint32_t iterations) {
  std::string key(kKeyBytes, '\0');
  const int made =
      PKCS5_PBKDF2_HMAC(password.data(), static_cast<int>(password.size()), Bytes(salt),
                        static_cast<int>(salt.size()), static_cast<int>(iterations), EVP_sha256(),
                        static_cast<int>(key.size()), Bytes(&key));
  CHECK(made == 1);
  return key;
}

std::string Mac(std::string_view key, std::string_view text) {
  std::string mac(kKeyBytes, '\0');
  CHECK(HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), Bytes(text), text.size(),
             Bytes(&mac), nullptr) != nullptr);
  return mac;
}

std::string StoredKey(std::string_view salted) {
  std::string hash(kKeyBytes, '\0');
  const std::string client_key = Mac(salted, "Client Key");
  SHA256(Bytes(client_key), client_key.size(), Bytes(&hash));
  return hash;
}

}  // namespace

StoredPassword StorePassword(std::string_view password, std::string_view salt) {
  const std::string salted = Salted(password, salt, kPasswordIterations);
  return {.iterations = kPasswordIterations,
          .salt = std::string(salt),
          .stored_key = StoredKey(salted),
          .server_key = Mac(salted, "Server Key")};
}

std::string ToText(const StoredPassword& password) {
  return fmt::format("{}{}:{}${}:{}", kScheme, password.iterations, ToBase64(password.salt),
                     ToBase64(password.stored_key), ToBase64(password.server_key));
}

StatusOr<StoredPassword> ParseStoredPassword(std::string_view text) {
  Status malformed =
      InvalidArgument("invalid password hash: expected SCRAM-SHA-256$N:SALT$STORED:SERVER");
  if (!text.starts_with(kScheme)) return malformed;
  text.remove_prefix(kScheme.size());
  const auto iterations = ParseDecimal("iterations", TakeUntil(&text, ':'), kMaxPasswordIterations);
  const auto salt = FromBase64(TakeUntil(&text, '$'));
  const auto stored = FromBase64(TakeUntil(&text, ':'));
  const auto server = FromBase64(text);
  if (!iterations.ok() || *iterations == 0 || !salt || salt->empty() || !stored || !server ||
      stored->size() != kKeyBytes || server->size() != kKeyBytes) {
    return malformed;
  }
  return StoredPassword{.iterations = static_cast<std::uint32_t>(*iterations),
                        .salt = *salt,
                        .stored_key = *stored,
                        .server_key = *server};
}

bool Matches(const StoredPassword& stored, std::string_view password) {
  const std::string key = StoredKey(Salted(password, stored.salt, stored.iterations));
  return key.size() == stored.stored_key.size() &&
         CRYPTO_memcmp(key.data(), stored.stored_key.data(), key.size()) == 0;
}

Status CheckNewPassword(std::string_view password) {
  if (password.size() >= kLeastPasswordBytes && password.size() <= kMaxPasswordBytes) {
    return OkStatus();
  }
  return InvalidArgument("the password has {} characters; it must have {} to {}", password.size(),
                         kLeastPasswordBytes, kMaxPasswordBytes);
}

}  // namespace carillon
