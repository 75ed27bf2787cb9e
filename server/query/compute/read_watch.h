#pragma once

#include <atomic>
#include <list>
#include <mutex>

#include "base/time/clock.h"

namespace carillon {

// Finds out whether the threads that compute queries wait for a disk instead. Unlike the
// DiskWatchdog, it notices short waits, and waits for a lock that a hanging thread holds.
// Threads: any, at once.
class ReadWatch {
 public:
  static constexpr Duration kSlowRead = std::chrono::milliseconds(100);

  // Watches the calling thread, which must end before this object does.
  void AddThisThread();

  // Returns `read()`. Requires: the calling thread is watched.
  template <typename Read>
  static auto During(const Read& read) {
    MarkRead(SystemClock().Now());
    auto result = read();
    MarkRead(Instant::max());
    return result;
  }

  // Whether a thread has been in one read for kSlowRead, and not for lack of a processor.
  bool IsWaiting() const;

 private:
  struct alignas(64) Reader {
    int thread = 0;
    std::atomic<Instant> since{Instant::max()};  // of its read; the maximum: it has none
  };
  static void MarkRead(Instant since);

  mutable std::mutex mutex_;
  std::list<Reader> readers_;
};

}  // namespace carillon
