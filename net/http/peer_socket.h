#pragma once

#include <sys/types.h>

#include <array>
#include <memory>
#include <string>
#include <string_view>

#include "net/tls/tls_context.h"

namespace carillon {

// The non-blocking socket of an accepted connection, with or without TLS.
// Threads: one caller at a time.
class PeerSocket {
 public:
  // Takes ownership of the descriptor. `tls`: nullptr for no TLS. With `takes_plain`, clients may
  // also connect without TLS; their first byte shows which they use.
  PeerSocket(int descriptor, std::shared_ptr<const TlsContext> tls, bool takes_plain = false);
  ~PeerSocket();  // Close
  PeerSocket(const PeerSocket&) = delete;
  PeerSocket& operator=(const PeerSocket&) = delete;

  int descriptor() const { return descriptor_; }
  // The client's IP.
  const std::string& address() const { return address_; }
  // The client is on this machine.
  bool is_local() const { return address_ == "::1" || address_.starts_with("127."); }
  // Valid once bytes have been received.
  bool is_encrypted() const { return ssl_ != nullptr; }
  // The name in the client's certificate; empty: it presented none that is trusted.
  std::string certificate() const { return ssl_ == nullptr ? "" : PeerNameOf(ssl_); }

  // Lets the TLS handshake select HTTP/2 (net/tls/alpn.h). Requires: no `takes_plain`.
  void AllowHttp2();

  // As recv and send: returns the number of bytes, or 0 if the client has closed the connection. -1
  // with errno EAGAIN: the call would block; with EPROTO: the client's bytes are not valid TLS.
  ssize_t Receive(char* into, std::size_t size);
  // Sends `parts`, skipping their first `sent` bytes. Requires: some bytes are left.
  ssize_t Send(std::array<std::string_view, 3> parts, std::size_t sent);
  // Whether TLS has buffered received bytes, which epoll does not report.
  bool HasPending() const;
  // Receive can continue only when the descriptor is writable.
  bool wants_write() const { return wants_write_; }

  // Shuts down the sending side. Later bytes are received without decryption.
  void EndSending();
  // Sets whether Close, or the death of this process, sends a TCP reset. The client then sees an
  // error, and bytes that the kernel has not sent yet are dropped.
  void SetResetOnClose(bool resets);
  void Close();

 private:
  ssize_t Result(int result);
  bool LookAtFirstByte();

  int descriptor_;
  const std::string address_;
  std::shared_ptr<const TlsContext> tls_;
  ssl_st* ssl_ = nullptr;
  bool undecided_;  // it is not known yet whether the client uses TLS
  bool wants_write_ = false;
  bool ended_ = false;
  bool resets_ = false;
};

}  // namespace carillon
