#pragma once

struct ssl_ctx_st;  // OpenSSL's SSL_CTX
struct ssl_st;      // and SSL

// Chooses the protocol of an accepted connection in its handshake (RFC 7301).
namespace carillon {

// Makes the connections of `context` obey AllowHttp2. Call it before any connection is made.
void EnableAlpn(ssl_ctx_st* context);

// Selects HTTP/2 for a client that does not offer HTTP/1.1, as a gRPC client does not. Every other
// client gets no selection, which means HTTP/1.1. Call it before the handshake.
void AllowHttp2(ssl_st* connection);

}  // namespace carillon
