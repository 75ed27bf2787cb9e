#include "net/tls/alpn.h"

#include <openssl/ssl.h>

#include <cstddef>
#include <string_view>

namespace carillon {
namespace {

int SelectProtocol(SSL* connection, const unsigned char** selected, unsigned char* selected_size,
                   const unsigned char* offers, unsigned int offers_size, void* /*unused*/) {
  if (SSL_get_app_data(connection) == nullptr) return SSL_TLSEXT_ERR_NOACK;
  int result = SSL_TLSEXT_ERR_NOACK;
  // Each name follows its length. OpenSSL has checked that the lengths add up.
  for (std::size_t at = 0; at < offers_size; at += std::size_t{1} + offers[at]) {
    const std::string_view name(reinterpret_cast<const char*>(offers + at + 1), offers[at]);
    if (name == "http/1.1") return SSL_TLSEXT_ERR_NOACK;
    if (name != "h2") continue;
    *selected = offers + at + 1;
    *selected_size = offers[at];
    result = SSL_TLSEXT_ERR_OK;
  }
  return result;
}

}  // namespace

void EnableAlpn(ssl_ctx_st* context) {
  ::SSL_CTX_set_alpn_select_cb(context, SelectProtocol, nullptr);
}

void AllowHttp2(ssl_st* connection) {
  SSL_set_app_data(connection, connection);  // any pointer but null
}

}  // namespace carillon
