#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/status.h"
#include "base/time/clock.h"
#include "client/client.h"
#include "client/routing/ring_view.h"
#include "client/transport/byte_stream.h"
#include "client/transport/stream_retry.h"
#include "client/transport/unary_calls.h"

namespace carillon {

// A call with a stream of answers, made to any node, that when it breaks is made again for what is
// still missing, as StreamRetry says.
//
// Threads: one caller at a time; Next sleeps between attempts. `view` must outlive the stream.
class RetryingStream {
 public:
  // `request` gives what to ask for, at the start and after each break.
  RetryingStream(RingView* view, const ClientOptions& options, const char* method,
                 std::function<Rope()> request);

  // The next message, of this attempt or the next; nullopt: the call ended well. After an error:
  // the same error again.
  StatusOr<std::optional<Rope>> Next();
  // Why the last attempt ended that a node had begun to answer; OK: there was none. Other attempts
  // do not count, or a dead node's refused connection would hide the error of a live one.
  const Status& last_break() const { return last_break_; }
  // Whether an attempt has ended with kPartialTrailer.
  bool partial() const { return partial_; }

 private:
  // As ByteStream::Next, but it does not wait long for a node that is frozen.
  StatusOr<std::optional<Rope>> Await();
  // OK: try again.
  Status HandleBreak(const Status& status);

  RingView* const view_;
  const Duration patience_;
  const char* const method_;
  const std::function<Rope()> request_;
  std::string endpoint_;
  std::unique_ptr<ByteStream> stream_;  // null: to be started
  bool answered_ = false;               // by this attempt
  bool partial_ = false;
  StreamRetry retry_;
  FailureOfAttempts failures_;
  Status last_break_;
  Status failure_;
};

}  // namespace carillon
