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
  // The socket event that a call must wait for.
  enum class Wait { kNothing, kReadable, kWritable };

  // Accept makes the server side, and Connect the client side of a connection to `host`. The caller
  // still owns the descriptor, which outlives the stream.
  static std::unique_ptr<TlsStream> Accept(std::shared_ptr<const TlsContext> context,
                                           int descriptor);
  static std::unique_ptr<TlsStream> Connect(std::shared_ptr<const TlsContext> context,
                                            int descriptor, const std::string& host);
  ~TlsStream();
  TlsStream(const TlsStream&) = delete;
  TlsStream& operator=(const TlsStream&) = delete;

  // Call it first, and again until it returns kNothing.
  // UNIMPLEMENTED: the peer does not use TLS. UNAUTHENTICATED: one side does not trust the other's
  // certificate. UNAVAILABLE: the peer is gone.
  StatusOr<Wait> ShakeHands();
  // The name in the peer's certificate; empty: it presented none that is trusted.
  const std::string& peer() const { return peer_; }

  // As recv and writev; -1 with errno EAGAIN: the call would block. The next Send must begin with
  // the bytes that this one could not write.
  ssize_t Receive(char* into, std::size_t size);
  ssize_t Send(const iovec* pieces, std::size_t count);
  // Returns why Receive has failed. UNAUTHENTICATED: the peer has sent a TLS alert, for example to
  // refuse our certificate; with TLS 1.3, a client learns that only in Receive, after the
  // handshake. OK: the peer gave no reason.
  Status refusal() const;
  // Whether TLS has buffered received bytes, which polling the descriptor does not report.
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
  // The number of plaintext bytes that are encrypted but still in the write buffer. Send returns
  // this number once all their TLS records are written to the socket.
  std::size_t encrypted_ = 0;
  Status refusal_;
};

}  // namespace carillon
