#pragma once

#include <cstddef>
#include <deque>
#include <utility>
#include <vector>

#include "base/time/clock.h"

namespace carillon {

// Keeps puts of old seconds from filling the connections and disk queues that they share with live
// puts. While live puts arrive, only kWindowBytes of the others are under way, and the rest wait
// here in order. None is refused: beyond the limits of waiting, a put passes anyway.
// Pure. One caller at a time.
template <typename Put>
class BackfillGate {
 public:
  static constexpr std::size_t kWindowBytes = 1 << 20;
  static constexpr std::size_t kMaxWaitingBytes = 32 << 20;
  static constexpr Duration kLongestWait = std::chrono::milliseconds(500);
  static constexpr Duration kLiveFor = std::chrono::seconds(2);

  void NoteLivePut(Instant now) { live_until_ = now + kLiveFor; }
  // False: no live put has come lately, so a backfill need not use the gate.
  bool IsNeeded(Instant now) const { return now < live_until_; }

  // Both return the puts that may start now. Call Finish when one of them is answered.
  std::vector<Put> Add(Put put, std::size_t bytes, Instant now) {
    waiting_.push_back({.put = std::move(put), .bytes = bytes, .since = now});
    waiting_bytes_ += bytes;
    return Release(now);
  }
  std::vector<Put> Finish(std::size_t bytes, Instant now) {
    running_bytes_ -= bytes;
    // Half a window starts at once, so that its puts share frames and syncs.
    if (running_bytes_ > kWindowBytes / 2 && !IsOverdue(now)) return {};
    return Release(now);
  }

 private:
  struct Waiting {
    Put put;
    std::size_t bytes = 0;
    Instant since;
  };

  bool IsOverdue(Instant now) const {
    return !waiting_.empty() &&
           (waiting_bytes_ > kMaxWaitingBytes || now - waiting_.front().since >= kLongestWait);
  }
  std::vector<Put> Release(Instant now) {
    std::vector<Put> released;
    while (!waiting_.empty() && (running_bytes_ < kWindowBytes || IsOverdue(now))) {
      waiting_bytes_ -= waiting_.front().bytes;
      running_bytes_ += waiting_.front().bytes;
      released.push_back(std::move(waiting_.front().put));
      waiting_.pop_front();
    }
    return released;
  }

  std::deque<Waiting> waiting_;
  std::size_t waiting_bytes_ = 0;
  std::size_t running_bytes_ = 0;
  Instant live_until_;
};

}  // namespace carillon
