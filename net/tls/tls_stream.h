#pragma once

#include <sys/types.h>
#include <sys/uio.h>

#include <memory>
#include <mutex>
#include <string>

#include "base/status.h"
#include "net/tls/tls_context.h"

namespace carillon {

// TLS on a connected socket that does not block. Records are buffered in both directions, so one
// system call moves many of them. Memory: up to 260 KiB, touched only as far as messages need it.
//
// Threads: one thread may read while another writes; their calls take turns.
class TlsStream {
 public:
  // What a call could not do without.
  enum class Wait { kNothing, kReadable, kWritable };

  // As who accepted the connection, or as who made it to `host`. The descriptor stays the caller's,
  // and outlives this.
  static std::unique_ptr<TlsStream> Accept(std::shared_ptr<const TlsContext> context,
                                           int descriptor);
  static std::unique_ptr<TlsStream> Connect(std::shared_ptr<const TlsContext> context,
                                            int descriptor, const std::string& host);
  ~TlsStream();
  TlsStream(const TlsStream&) = delete;
  TlsStream& operator=(const TlsStream&) = delete;

  // To be called first, until it waits for nothing. UNIMPLEMENTED: the other end speaks no TLS.
  // UNAUTHENTICATED: its certificate is not believed, or ours is not. UNAVAILABLE: it is gone.
  StatusOr<Wait> ShakeHands();
  // The name in the other end's certificate; empty: it showed none that is believed.
  const std::string& peer() const { return peer_; }

  // As recv and writev: -1 and errno EAGAIN: not now. What Send could not write has to come again,
  // with nothing else before it.
  ssize_t Receive(char* into, std::size_t size);
  ssize_t Send(const iovec* pieces, std::size_t count);
  // Why Receive has failed. With TLS 1.3, a client learns only there that its certificate was
  // refused: UNAUTHENTICATED. OK: the peer gave no reason.
  Status refusal() const;
  // There are bytes to receive that the descriptor does not know of.
  bool HasPending() const;

 private:
  TlsStream(std::shared_ptr<const TlsContext> context, ssl_st* ssl);
  ssize_t Encrypt(const iovec* pieces, std::size_t count);
  ssize_t Result(int result);
  Status Failure(int error);

  const std::shared_ptr<const TlsContext> context_;
  std::string peer_;
  mutable std::mutex mutex_;
  ssl_st* const ssl_;  // nullptr: there was no memory
  // Plain bytes whose records wait in the buffer. Send reports them once the socket has them all.
  std::size_t encrypted_ = 0;
  Status refusal_;
};

}  // namespace carillon
