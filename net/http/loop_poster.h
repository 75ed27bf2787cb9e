#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <mutex>
#include <vector>

#include "base/time/clock.h"

namespace carillon {

// Lets other threads run functions on the thread of a server's event loop (SocketLoop). It may
// outlive the loop, because a callback that holds it may run after the server has stopped.
// Threads: any.
class LoopPoster {
 public:
  LoopPoster();
  ~LoopPoster();
  LoopPoster(const LoopPoster&) = delete;
  LoopPoster& operator=(const LoopPoster&) = delete;

  // Runs `work` on the loop's thread; drops it once the loop has ended.
  void Post(std::function<void()> work);
  // As Post, but runs `work` after `wait`.
  void PostAfter(Duration wait, std::function<void()> work);

 private:
  friend class SocketLoop;
  using Work = std::vector<std::function<void()>>;

  void Wake();
  // For the loop: becomes readable when there is something to run.
  int descriptor() const { return descriptor_; }
  void HandleWake();
  // Moves the work that is due to `due`, which is empty. Returns when the next work is due.
  Instant TakeDue(Instant now, Work* due);
  void Close();

  const int descriptor_;  // an eventfd
  std::atomic<bool> woken_{false};
  std::mutex mutex_;
  // Under mutex_:
  bool closed_ = false;
  Work posted_;
  std::multimap<Instant, std::function<void()>> later_;  // by when they are due
};

}  // namespace carillon
