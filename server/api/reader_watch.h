#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <memory>
#include <mutex>
#include <unordered_set>

#include <grpcpp/server_context.h>
#include <grpcpp/support/server_interceptor.h>

#include "base/process/budget.h"
#include "base/time/clock.h"

namespace carillon {

// Charges the memory that gRPC calls buffer for their clients to the node's budget for responses.
// While that budget is short, it ends the calls whose readers have stopped. Threads: any, at once.
class ReaderWatch {
 public:
  // Tracks one gRPC call: the memory reserved for its response, and how long it has waited for its
  // client to read. Threads: one caller at a time.
  class Reader {
   public:
    // `watch` must outlive the Reader. The Reader must be destroyed when the gRPC call is done.
    Reader(ReaderWatch* watch, grpc::ServerContextBase* context);
    ~Reader();
    Reader(const Reader&) = delete;
    Reader& operator=(const Reader&) = delete;

    // Reserves `bytes` in the node's memory budget for responses: the most that the call buffers
    // from now to its end. Returns the budget's error if it has no room (Lease::Cover).
    Status Hold(std::size_t bytes) { return lease_.Cover(bytes); }
    // Call BeginWrite when a message starts to wait for the client, and EndWrite when it is taken.
    void BeginWrite() { waits_since_ = SystemClock().Now(); }
    void EndWrite() { waits_since_ = Instant::max(); }

   private:
    friend class ReaderWatch;
    ReaderWatch* const watch_;
    const std::shared_ptr<grpc_call> call_;
    Lease lease_;
    std::atomic<Instant> waits_since_{Instant::max()};
  };

  explicit ReaderWatch(std::shared_ptr<Budget> budget) : budget_(std::move(budget)) {}
  // Waits until every Reader (one for each tracked gRPC call) is destroyed, because gRPC's shutdown
  // may return before the objects of its calls are destroyed.
  ~ReaderWatch();

  // Call it a few times a second. While the memory for responses is short, it ends the calls whose
  // clients have stopped reading. They end with UNAVAILABLE, so that clients resume them.
  void EndStalled(Instant now);

  // Returns gRPC interceptors that charge each large response of a unary call to the memory budget
  // for responses. If it does not fit, the call ends with the budget's error instead. PutChunk,
  // CommitSecond, and Claim are exempt. A streaming call is not covered, and must create a Reader
  // itself.
  std::unique_ptr<grpc::experimental::ServerInterceptorFactoryInterface> NewInterceptors();

 private:
  const std::shared_ptr<Budget> budget_;
  std::mutex mutex_;
  std::condition_variable none_left_;
  std::unordered_set<Reader*> readers_;
};

}  // namespace carillon
