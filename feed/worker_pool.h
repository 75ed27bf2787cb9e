#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <list>
#include <mutex>
#include <thread>

#include "base/clock.h"

namespace carillon {

// Threads for tasks that mostly wait. There are kPermanent of them. When tasks have to queue,
// because others hang or are many, the pool grows; it shrinks when the queue is empty.
// Threads: any, at once.
class WorkerPool {
 public:
  static constexpr std::size_t kPermanent = 2;
  static constexpr std::size_t kMaxThreads = 64;
  static constexpr Duration kLongestQueuing = std::chrono::milliseconds(100);

  WorkerPool();
  ~WorkerPool() { Stop(); }

  void Run(std::function<void()> task);
  // Grows the pool if a task has queued for kLongestQueuing. Call it a few times a second.
  void Adjust();
  // Waits for all tasks, also for those that they add. Requires: no other call comes later.
  void Stop();

 private:
  struct Queued {
    std::function<void()> task;
    Instant since;
  };
  using Threads = std::list<std::thread>;
  void AddThread();  // with the lock held
  void Work(Threads::iterator self);

  std::mutex mutex_;  // guards what follows
  std::condition_variable wake_;
  std::condition_variable ended_one_;
  std::deque<Queued> queue_;
  Threads threads_;
  Threads ended_;
  std::size_t idle_ = 0;
  bool stopping_ = false;
};

}  // namespace carillon
