#include "feed/worker_pool.h"

#include <algorithm>
#include <utility>

namespace carillon {

WorkerPool::WorkerPool() {
  const std::lock_guard lock(mutex_);
  for (std::size_t i = 0; i < kPermanent; ++i) AddThread();
}

void WorkerPool::AddThread() {
  const auto self = threads_.emplace(threads_.end());
  *self = std::thread([this, self] { Work(self); });
}

void WorkerPool::Run(std::function<void()> task) {
  const std::lock_guard lock(mutex_);
  queue_.push_back({.task = std::move(task), .since = SystemClock().Now()});
  wake_.notify_one();
}

void WorkerPool::Adjust() {
  std::unique_lock lock(mutex_);
  Threads ended = std::exchange(ended_, {});
  if (idle_ == 0 && !queue_.empty() &&
      SystemClock().Now() - queue_.front().since >= kLongestQueuing) {
    const std::size_t more =
        std::min({queue_.size(), threads_.size(), kMaxThreads - threads_.size()});
    for (std::size_t i = 0; i < more; ++i) AddThread();
  }
  lock.unlock();
  for (std::thread& thread : ended) thread.join();
}

void WorkerPool::Work(Threads::iterator self) {
  std::unique_lock lock(mutex_);
  while (!queue_.empty() || !(stopping_ || idle_ >= kPermanent)) {
    ++idle_;
    wake_.wait(lock, [this] { return stopping_ || !queue_.empty(); });
    --idle_;
    if (queue_.empty()) continue;
    std::function<void()> task = std::move(queue_.front().task);
    queue_.pop_front();
    lock.unlock();
    std::exchange(task, nullptr)();
    lock.lock();
  }
  ended_.splice(ended_.end(), threads_, self);
  ended_one_.notify_all();
}

void WorkerPool::Stop() {
  std::unique_lock lock(mutex_);
  stopping_ = true;
  wake_.notify_all();
  ended_one_.wait(lock, [this] { return threads_.empty(); });
  Threads ended = std::exchange(ended_, {});
  lock.unlock();
  for (std::thread& thread : ended) thread.join();
}

}  // namespace carillon
