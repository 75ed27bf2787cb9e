#pragma once

#include <sys/types.h>

#include <array>
#include <memory>
#include <string>
#include <string_view>

#include "net/tls/tls_context.h"

namespace carillon {

// The socket of a connection that was accepted, with TLS or without: calls that never wait.
// Threads: one caller at a time.
class PeerSocket {
 public:
  // Takes the descriptor over. `tls`: nullptr: none. `takes_plain`: clients may also speak without
  // it: their first byte tells.
  PeerSocket(int descriptor, std::shared_ptr<const TlsContext> tls, bool takes_plain = false);
  ~PeerSocket();  // Close
  PeerSocket(const PeerSocket&) = delete;
  PeerSocket& operator=(const PeerSocket&) = delete;

  int descriptor() const { return descriptor_; }
  // The client's IP.
  const std::string& address() const { return address_; }
  // The client is on this machine.
  bool is_local() const { return address_ == "::1" || address_.starts_with("127."); }
  // Once something was received:
  bool is_encrypted() const { return ssl_ != nullptr; }
  // The name in the client's certificate, if it has shown one that is believed; else empty.
  std::string certificate() const { return ssl_ == nullptr ? "" : PeerNameOf(ssl_); }

  // As recv and send: how many bytes; 0: the client has ended; -1 and errno EAGAIN: not now;
  // EPROTO: what the client says is no TLS.
  ssize_t Receive(char* into, std::size_t size);
  // Sends what follows the first `sent` bytes of `parts`, which are not all sent.
  ssize_t Send(std::array<std::string_view, 3> parts, std::size_t sent);
  // There are bytes to receive that the descriptor does not know of.
  bool HasPending() const;
  // Receive goes on when the descriptor can be written.
  bool wants_write() const { return wants_write_; }

  // Says that no more is sent. What still comes is received raw from then on.
  void EndSending();
  // Close tells the client that something went wrong.
  void ResetOnClose();
  void Close();

 private:
  ssize_t Result(int result);
  bool LookAtFirstByte();

  int descriptor_;
  const std::string address_;
  std::shared_ptr<const TlsContext> tls_;
  ssl_st* ssl_ = nullptr;
  bool undecided_;  // whether it is TLS
  bool wants_write_ = false;
  bool ended_ = false;
};

}  // namespace carillon
