#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <mutex>

#include "base/time/clock.h"

namespace carillon {

// Lets a fixed number of threads compute at once, and rotates among all that want to, in time
// slices of kSlice. A short query thus waits only for one slice of each thread ahead of it, not for
// the end of a long query. Any number of queries leave the node's other threads the same share of
// the processors. Threads: any, at once.
class ComputeTurns {
 public:
  static constexpr Duration kSlice = std::chrono::milliseconds(5);

  // `clock` outlives it.
  ComputeTurns(std::size_t turns, const Clock* clock) : clock_(clock), free_(turns) {}

  // The right to compute: only a limited number of threads hold a Turn at once, and the constructor
  // waits until one is free. Requires: the thread holds no Turn yet, and holds no lock across Yield
  // that another thread with a Turn may want.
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

  // If the calling thread has computed for kSlice under a Turn, it pauses and queues behind all
  // threads that wait to compute. Otherwise the call costs at most one reading of the clock.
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
