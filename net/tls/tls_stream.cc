#include "net/tls/tls_stream.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509_vfy.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <limits>
#include <utility>

#include "base/bytes.h"

namespace carillon {
namespace {

// Pieces that are smaller than a record of TLS go out in one.
constexpr std::size_t kRecordBytes = 16 * 1024;
// Plain bytes of one system call. A typical value fits, and the buffer stays in the CPU's cache.
constexpr std::size_t kSendBytes = 9 * kRecordBytes;
// With room for the headers and tags of the records.
constexpr long kSendBufferBytes = kSendBytes + 2048;
constexpr long kReceiveBufferBytes = 80L * 1024;

// Puts buffers between `ssl` and its socket. Frees `ssl` and returns nullptr if memory is short.
// OpenSSL's own read-ahead is no substitute: it moves the rest of its buffer for each record.
ssl_st* WithBuffers(ssl_st* ssl) {
  if (ssl == nullptr) return nullptr;
  BIO* buffers = ::BIO_new(::BIO_f_buffer());
  BIO* socket = ::SSL_get_rbio(ssl);
  if (buffers == nullptr || BIO_set_write_buffer_size(buffers, kSendBufferBytes) != 1 ||
      BIO_set_read_buffer_size(buffers, kReceiveBufferBytes) != 1 || ::BIO_up_ref(socket) != 1) {
    ::BIO_free(buffers);
    ::SSL_free(ssl);
    return nullptr;
  }
  ::BIO_push(buffers, socket);
  ::SSL_set_bio(ssl, buffers, buffers);
  SSL_clear_mode(ssl, SSL_MODE_RELEASE_BUFFERS);
  return ssl;
}

// Walks over the bytes of several pieces, a record at a time.
class RecordSource {
 public:
  RecordSource(const iovec* pieces, std::size_t count) : piece_(pieces), end_(pieces + count) {}

  // The next kRecordBytes, or all that is left. Valid until the next call.
  ByteSpan Next() {
    std::size_t size = 0;
    while (piece_ != end_ && size < kRecordBytes) {
      const ByteSpan rest(static_cast<const char*>(piece_->iov_base) + offset_,
                          piece_->iov_len - offset_);
      const ByteSpan part = rest.substr(0, kRecordBytes - size);
      offset_ += part.size();
      if (part.size() == rest.size()) {
        ++piece_;
        offset_ = 0;
      }
      if (size == 0 && (part.size() == kRecordBytes || piece_ == end_)) return part;
      size += part.copy(joined_.data() + size, part.size());
    }
    return {joined_.data(), size};
  }

 private:
  const iovec* piece_;
  const iovec* const end_;
  std::size_t offset_ = 0;  // in *piece_
  std::array<char, kRecordBytes> joined_;
};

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

TlsStream::TlsStream(std::shared_ptr<const TlsContext> context, ssl_st* ssl)
    : context_(std::move(context)), ssl_(WithBuffers(ssl)) {}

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
  const int reason = ERR_GET_REASON(code);
  if (error != SSL_ERROR_SSL || reason == SSL_R_UNEXPECTED_EOF_WHILE_READING) {
    return Unavailable("TLS: the peer closed the connection; a node without `certs` does so");
  }
  const char* text = ::ERR_reason_error_string(code);
  if (reason == SSL_R_CERTIFICATE_VERIFY_FAILED) {
    const long result = ::SSL_get_verify_result(ssl_);
    const bool is_foreign = result == X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN ||
                            result == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY;
    return MakeStatus(
        StatusCode::kUnauthenticated,
        fmt::format("the peer's certificate is not trusted: {}{}",
                    ::X509_verify_cert_error_string(result),
                    is_foreign ? "; it is from another authority than that of ca.crt" : ""));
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
  if (error == SSL_ERROR_SSL && ERR_GET_REASON(::ERR_peek_error()) >= SSL_AD_REASON_OFFSET) {
    refusal_ = Failure(error);
  }
  errno = error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE ? EAGAIN : ECONNRESET;
  return -1;
}

ssize_t TlsStream::Receive(char* into, std::size_t size) {
  const std::lock_guard lock(mutex_);
  ::ERR_clear_error();
  return Result(::SSL_read(ssl_, into, IntSize(size)));
}

// Appends records to the buffer, and returns their plain bytes. Requires: the lock is held.
ssize_t TlsStream::Encrypt(const iovec* pieces, std::size_t count) {
  RecordSource source(pieces, count);
  std::size_t taken = 0;
  ::ERR_clear_error();
  while (taken < kSendBytes) {
    const ByteSpan record = source.Next();
    if (record.empty()) break;
    const ssize_t written = Result(::SSL_write(ssl_, record.data(), IntSize(record.size())));
    if (written == 0) errno = ECONNRESET;
    if (written <= 0) return taken > 0 && errno == EAGAIN ? static_cast<ssize_t>(taken) : -1;
    taken += static_cast<std::size_t>(written);
    if (static_cast<std::size_t>(written) < record.size()) break;  // the peer wants short records
  }
  return static_cast<ssize_t>(taken);
}

ssize_t TlsStream::Send(const iovec* pieces, std::size_t count) {
  const std::lock_guard lock(mutex_);
  if (encrypted_ == 0) {
    const ssize_t taken = Encrypt(pieces, count);
    if (taken <= 0) return taken;
    encrypted_ = static_cast<std::size_t>(taken);
  }
  BIO* buffers = ::SSL_get_wbio(ssl_);
  if (BIO_flush(buffers) > 0) return static_cast<ssize_t>(std::exchange(encrypted_, 0));
  errno = BIO_should_retry(buffers) ? EAGAIN : ECONNRESET;
  return -1;
}

Status TlsStream::refusal() const {
  const std::lock_guard lock(mutex_);
  return refusal_;
}

bool TlsStream::HasPending() const {
  const std::lock_guard lock(mutex_);
  return ::SSL_pending(ssl_) > 0 || BIO_pending(::SSL_get_rbio(ssl_)) > 0;
}

}  // namespace carillon
