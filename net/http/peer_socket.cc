#include "net/http/peer_socket.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <limits>
#include <utility>

#include "net/http/socket_address.h"
#include "net/tls/alpn.h"

namespace carillon {
namespace {

constexpr char kTlsHandshake = 0x16;  // the first byte of whoever speaks TLS; of no method

int IntSize(std::size_t size) {
  return static_cast<int>(std::min<std::size_t>(size, std::numeric_limits<int>::max()));
}

}  // namespace

PeerSocket::PeerSocket(int descriptor, std::shared_ptr<const TlsContext> tls, bool takes_plain)
    : descriptor_(descriptor),
      address_(HostOf(PeerAddressOf(descriptor))),
      tls_(std::move(tls)),
      undecided_(tls_ != nullptr && takes_plain) {
  const int on = 1;
  ::setsockopt(descriptor_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  ::setsockopt(descriptor_, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
  if (tls_ != nullptr && !undecided_) ssl_ = tls_->Accept(descriptor_);
}

PeerSocket::~PeerSocket() {
  Close();
}

void PeerSocket::AllowHttp2() {
  if (ssl_ != nullptr) carillon::AllowHttp2(ssl_);
}

// What OpenSSL's result means as that of recv or send.
ssize_t PeerSocket::Result(int result) {
  if (result > 0) return result;
  switch (::SSL_get_error(ssl_, result)) {
    case SSL_ERROR_ZERO_RETURN:
      return 0;
    case SSL_ERROR_WANT_WRITE:
      wants_write_ = true;
      errno = EAGAIN;
      return -1;
    case SSL_ERROR_WANT_READ:
      errno = EAGAIN;
      return -1;
    case SSL_ERROR_SSL:  // no TLS, or none that is spoken here
      errno = EPROTO;
      return -1;
    default:  // whatever it was, this connection is over
      errno = ECONNRESET;
      return -1;
  }
}

// False: there is none yet, and errno says so.
bool PeerSocket::LookAtFirstByte() {
  char first = 0;
  const ssize_t got = ::recv(descriptor_, &first, 1, MSG_PEEK);
  if (got < 0) return false;
  undecided_ = false;
  if (got == 1 && first == kTlsHandshake) {
    ssl_ = tls_->Accept(descriptor_);
  } else {
    tls_ = nullptr;
  }
  return true;
}

ssize_t PeerSocket::Receive(char* into, std::size_t size) {
  if (undecided_ && !LookAtFirstByte()) return -1;
  if (tls_ == nullptr || ended_) return ::recv(descriptor_, into, size, 0);
  if (ssl_ == nullptr) {
    errno = ENOMEM;
    return -1;
  }
  wants_write_ = false;
  ::ERR_clear_error();
  return Result(::SSL_read(ssl_, into, IntSize(size)));
}

ssize_t PeerSocket::Send(std::array<std::string_view, 3> parts, std::size_t sent) {
  std::array<iovec, parts.size()> rest{};
  std::size_t count = 0;
  for (const std::string_view part : parts) {
    const std::size_t skipped = std::min(sent, part.size());
    sent -= skipped;
    if (skipped == part.size()) continue;
    rest[count++] = {.iov_base = const_cast<char*>(part.data() + skipped),
                     .iov_len = part.size() - skipped};
  }
  if (tls_ != nullptr && !undecided_) {
    if (ssl_ == nullptr) {
      errno = ENOMEM;
      return -1;
    }
    ::ERR_clear_error();
    return Result(::SSL_write(ssl_, rest[0].iov_base, IntSize(rest[0].iov_len)));
  }
  if (count == 1) return ::send(descriptor_, rest[0].iov_base, rest[0].iov_len, MSG_NOSIGNAL);
  const msghdr message{.msg_iov = rest.data(), .msg_iovlen = count};
  return ::sendmsg(descriptor_, &message, MSG_NOSIGNAL);
}

bool PeerSocket::HasPending() const {
  return ssl_ != nullptr && !ended_ && ::SSL_pending(ssl_) > 0;
}

void PeerSocket::EndSending() {
  ended_ = true;
  if (ssl_ != nullptr) (void)::SSL_shutdown(ssl_);  // best effort: the end of TCP follows
  ::shutdown(descriptor_, SHUT_WR);
}

void PeerSocket::SetResetOnClose(bool resets) {
  if (std::exchange(resets_, resets) == resets) return;
  const linger at_once{.l_onoff = resets ? 1 : 0, .l_linger = 0};
  ::setsockopt(descriptor_, SOL_SOCKET, SO_LINGER, &at_once, sizeof(at_once));
}

void PeerSocket::Close() {
  if (ssl_ != nullptr) ::SSL_free(std::exchange(ssl_, nullptr));
  if (descriptor_ >= 0) ::close(std::exchange(descriptor_, -1));
}

}  // namespace carillon
