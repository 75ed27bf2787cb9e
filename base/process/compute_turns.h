#pragma once

#include <condition_variable>
#include <cstddef>
#include <mutex>
#include <vector>

#include "base/process/fair_queue.h"
#include "base/time/clock.h"

namespace carillon {

// Lets a fixed number of threads compute at once, and rotates among all that want to, in time
// slices of kSlice. Each kind of work (KindOfThread) gets its share of the slices. A short query
// thus waits only for one slice of each query ahead of it, and any amount of bulk work leaves the
// node's other threads the same share of the processors. Threads: any, at once.
class ComputeTurns {
 public:
  static constexpr Duration kSlice = std::chrono::milliseconds(5);
  // A thread that does not yield for so long may hang. It goes on, but another gets its turn.
  static constexpr Duration kLongestTurn = std::chrono::milliseconds(500);

  // `clock` outlives it.
  ComputeTurns(std::size_t turns, const Clock* clock) : clock_(clock), width_(turns) {}

  // The turns that all bulk work of this process shares: one for each core.
  static ComputeTurns* OfProcess();

  // The right to compute. The constructor waits until a turn is free. It does nothing if `turns` is
  // null, or if the thread has a Turn already.
  class Turn {
   public:
    explicit Turn(ComputeTurns* turns);
    ~Turn();
    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;

   private:
    friend class ComputeTurns;
    ComputeTurns* const turns_;
    const WorkKind kind_ = KindOfThread();
    std::condition_variable wake_;
    bool is_queued_ = false;
    Instant began_;
  };

  // While one exists, the calling thread is without its Turn, if it has one. For a wait.
  class Pause {
   public:
    Pause();
    ~Pause();
    Pause(const Pause&) = delete;
    Pause& operator=(const Pause&) = delete;

   private:
    Turn* const turn_;
  };

  // If the calling thread has computed for kSlice under a Turn, it queues again. Otherwise the call
  // costs at most one reading of the clock. The caller should hold no lock.
  static void Yield();

  std::size_t waiting() const;

 private:
  void Acquire(Turn* turn);
  void Release(Turn* turn);
  // These require mutex_.
  void TakeBack(Turn* turn, Instant now);
  void HandOut(Instant now);

  const Clock* const clock_;
  const std::size_t width_;
  mutable std::mutex mutex_;
  std::vector<Turn*> holders_;  // the oldest first
  FairQueue<Turn*> waiters_;
};

}  // namespace carillon
