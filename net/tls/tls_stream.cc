#include "net/tls/tls_stream.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509_vfy.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <limits>

namespace carillon {
namespace {

// Pieces that are smaller than a record of TLS go out in one.
constexpr std::size_t kRecordBytes = 16 * 1024;

int IntSize(std::size_t size) {
  return static_cast<int>(std::min<std::size_t>(size, std::numeric_limits<int>::max()));
}

}  // namespace

std::unique_ptr<TlsStream> TlsStream::Accept(std::shared_ptr<const TlsContext> context,
                                             int descriptor) {
  ssl_st* ssl = context->Accept(descriptor);
  return std::unique_ptr<TlsStream>(new TlsStream(std::move(context), ssl));
}

std::unique_ptr<TlsStream> TlsStream::Connect(std::shared_ptr<const TlsContext> context,
                                              int descriptor, const std::string& host) {
  ssl_st* ssl = context == nullptr ? nullptr : context->Connect(descriptor, host);
  return std::unique_ptr<TlsStream>(new TlsStream(std::move(context), ssl));
}

TlsStream::~TlsStream() {
  ::SSL_free(ssl_);
}

StatusOr<TlsStream::Wait> TlsStream::ShakeHands() {
  const std::lock_guard lock(mutex_);
  if (ssl_ == nullptr) return Unavailable("TLS: out of memory");
  ::ERR_clear_error();
  const int result = ::SSL_do_handshake(ssl_);
  if (result == 1) {
    peer_ = PeerNameOf(ssl_);
    return Wait::kNothing;
  }
  const int error = ::SSL_get_error(ssl_, result);
  if (error == SSL_ERROR_WANT_READ) return Wait::kReadable;
  if (error == SSL_ERROR_WANT_WRITE) return Wait::kWritable;
  return Failure(error);
}

Status TlsStream::Failure(int error) {
  const unsigned long code = ::ERR_peek_error();
  ::ERR_clear_error();
  if (error != SSL_ERROR_SSL) return Unavailable("TLS: the peer closed the connection");
  const int reason = ERR_GET_REASON(code);
  const char* text = ::ERR_reason_error_string(code);
  if (reason == SSL_R_CERTIFICATE_VERIFY_FAILED) {
    return MakeStatus(StatusCode::kUnauthenticated,
                      fmt::format("the peer's certificate is not trusted: {}",
                                  ::X509_verify_cert_error_string(::SSL_get_verify_result(ssl_))));
  }
  // The other end's word on our certificate, or on our having none.
  if (reason >= SSL_AD_REASON_OFFSET) {
    return MakeStatus(
        StatusCode::kUnauthenticated,
        fmt::format("the peer refused the TLS connection: {}", text == nullptr ? "" : text));
  }
  return Unimplemented("the peer does not use TLS: {}", text == nullptr ? "" : text);
}

ssize_t TlsStream::Result(int result) {
  if (result > 0) return result;
  const int error = ::SSL_get_error(ssl_, result);
  if (error == SSL_ERROR_ZERO_RETURN) return 0;
  errno = error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE ? EAGAIN : ECONNRESET;
  return -1;
}

ssize_t TlsStream::Receive(char* into, std::size_t size) {
  const std::lock_guard lock(mutex_);
  ::ERR_clear_error();
  return Result(::SSL_read(ssl_, into, IntSize(size)));
}

ssize_t TlsStream::Send(const iovec* pieces, std::size_t count) {
  if (count == 0) return 0;
  std::array<char, kRecordBytes> together;
  const void* bytes = pieces[0].iov_base;
  std::size_t size = pieces[0].iov_len;
  if (size < kRecordBytes && count > 1) {
    size = 0;
    for (std::size_t i = 0; i < count && size < kRecordBytes; ++i) {
      const std::size_t part = std::min(pieces[i].iov_len, kRecordBytes - size);
      std::memcpy(together.data() + size, pieces[i].iov_base, part);
      size += part;
    }
    bytes = together.data();
  }
  const std::lock_guard lock(mutex_);
  ::ERR_clear_error();
  return Result(::SSL_write(ssl_, bytes, IntSize(size)));
}

bool TlsStream::HasPending() const {
  const std::lock_guard lock(mutex_);
  return ::SSL_pending(ssl_) > 0;
}

}  // namespace carillon
