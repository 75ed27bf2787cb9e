#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <mutex>

#include "base/time/clock.h"

namespace carillon {

// Lets a fixed number of threads compute at once, and rotates among all that want to. A short query
// thus waits for one round, not for the end of a long one, and any number of queries leave the
// node's other threads the same share of the processors. Threads: any, at once.
class ComputeTurns {
 public:
  static constexpr Duration kSlice = std::chrono::milliseconds(5);

  // `clock` outlives it.
  ComputeTurns(std::size_t turns, const Clock* clock) : clock_(clock), free_(turns) {}

  // The calling thread computes while this exists. The constructor waits for its turn. Requires:
  // the thread has no turn yet, and holds no lock across Yield that a thread with a turn may want.
  class Turn {
   public:
    explicit Turn(ComputeTurns* turns);
    ~Turn();
    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;

   private:
    friend class ComputeTurns;
    ComputeTurns* const turns_;
    Instant began_;
  };

  // If the calling thread has had a turn for kSlice, lets all that wait go first. Otherwise costs a
  // look at the clock, at most.
  static void Yield();

  std::size_t waiting() const;

 private:
  struct Waiter {
    std::condition_variable wake;
    bool has_turn = false;
  };
  void Acquire(std::unique_lock<std::mutex>* lock);
  void Release();

  const Clock* const clock_;
  mutable std::mutex mutex_;
  std::size_t free_;  // 0 while any thread waits
  std::deque<Waiter*> waiters_;
};

}  // namespace carillon
