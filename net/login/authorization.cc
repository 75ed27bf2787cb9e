#include "net/login/authorization.h"

#include <algorithm>

#include "base/text/base64.h"

namespace carillon {
namespace {

constexpr std::string_view kBasic = "Basic ";
constexpr std::string_view kBearer = "Bearer ";

// Schemes are written in either case.
bool HasScheme(std::string_view header, std::string_view scheme) {
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; };
  return header.size() > scheme.size() &&
         std::equal(scheme.begin(), scheme.end(), header.begin(),
                    [&](char a, char b) { return lower(a) == lower(b); });
}

}  // namespace

std::string AuthorizationOf(const Credentials& credentials) {
  if (credentials.user.empty()) return std::string(kBearer) + credentials.secret;
  return std::string(kBasic) + ToBase64(credentials.user + ":" + credentials.secret);
}

StatusOr<Credentials> ParseAuthorization(std::string_view header) {
  if (HasScheme(header, kBearer)) {
    return Credentials{.secret = std::string(header.substr(kBearer.size()))};
  }
  if (!HasScheme(header, kBasic)) {
    return InvalidArgument("the Authorization header must use Basic or Bearer");
  }
  const auto pair = FromBase64(header.substr(kBasic.size()));
  const std::size_t colon = pair ? pair->find(':') : std::string::npos;
  if (colon == std::string::npos || colon == 0) {
    return InvalidArgument(
        "the Authorization header does not contain a base64-encoded user and password");
  }
  return Credentials{.user = pair->substr(0, colon), .secret = pair->substr(colon + 1)};
}

}  // namespace carillon
