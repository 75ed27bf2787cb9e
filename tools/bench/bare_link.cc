#include "tools/bench/bare_link.h"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include <openssl/ssl.h>

namespace carillon {

BareSocket::~BareSocket() {
  ::SSL_free(tls_);
  if (socket_ >= 0) (void)::close(socket_);
}

Status BareSocket::Send(const char* bytes, std::size_t size) {
  for (std::size_t sent = 0; sent < size;) {
    const ssize_t count = tls_ != nullptr
                              ? ::SSL_write(tls_, bytes + sent, static_cast<int>(size - sent))
                              : ::send(socket_, bytes + sent, size - sent, 0);
    if (count <= 0) return Unavailable("the bare job cannot send");
    sent += static_cast<std::size_t>(count);
  }
  return OkStatus();
}

Status BareSocket::Receive(char* bytes, std::size_t size) {
  for (std::size_t got = 0; got < size;) {
    const ssize_t count = tls_ != nullptr
                              ? ::SSL_read(tls_, bytes + got, static_cast<int>(size - got))
                              : ::recv(socket_, bytes + got, size - got, MSG_WAITALL);
    if (count <= 0) return Unavailable("the bare job cannot receive");
    got += static_cast<std::size_t>(count);
  }
  return OkStatus();
}

void BareSocket::Shutdown() const {
  (void)::shutdown(socket_, SHUT_RDWR);  // it may have ended already
}

StatusOr<BareNetwork> BareNetwork::Make(const std::string& certs) {
  constexpr std::size_t kReadAheadBytes = std::size_t{128} << 10;
  BareNetwork network;
  if (certs.empty()) return network;
  SSL_CTX* const context = ::SSL_CTX_new(::TLS_method());
  network.context_.reset(context, ::SSL_CTX_free);
  if (context == nullptr ||
      ::SSL_CTX_use_certificate_chain_file(context, (certs + "/node.crt").c_str()) != 1 ||
      ::SSL_CTX_use_PrivateKey_file(context, (certs + "/node.key").c_str(), SSL_FILETYPE_PEM) !=
          1 ||
      ::SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256") != 1) {
    return Unavailable("cannot set up TLS for the bare job with the certificate in {}", certs);
  }
  ::SSL_CTX_set_read_ahead(context, 1);
  ::SSL_CTX_set_default_read_buffer_len(context, kReadAheadBytes);
  return network;
}

Status BareNetwork::Connect(BareLink* link) const {
  const auto failure = [] {
    return Unavailable("the bare job cannot connect: {}", std::strerror(errno));
  };
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  auto* const generic = reinterpret_cast<sockaddr*>(&address);
  BareSocket listener;
  listener.socket_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  link->client.socket_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (listener.socket_ < 0 || link->client.socket_ < 0 ||
      ::bind(listener.socket_, generic, size) != 0 || ::listen(listener.socket_, 1) != 0 ||
      ::getsockname(listener.socket_, generic, &size) != 0 ||
      ::connect(link->client.socket_, generic, size) != 0) {
    return failure();
  }
  link->server.socket_ = ::accept4(listener.socket_, nullptr, nullptr, SOCK_CLOEXEC);
  if (link->server.socket_ < 0) return failure();
  for (BareSocket* end : {&link->client, &link->server}) {
    const int on = 1;
    if (::setsockopt(end->socket_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0) return failure();
    if (!context_) continue;
    end->tls_ = ::SSL_new(context_.get());
    if (end->tls_ == nullptr || ::SSL_set_fd(end->tls_, end->socket_) != 1) return failure();
    if (end == &link->client) {
      ::SSL_set_connect_state(end->tls_);
    } else {
      ::SSL_set_accept_state(end->tls_);
    }
  }
  return OkStatus();
}

}  // namespace carillon
