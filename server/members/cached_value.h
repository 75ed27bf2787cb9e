#pragma once

#include <algorithm>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "base/clock.h"

namespace carillon {

// Something that takes long to make: made on a thread of its own when somebody asks, and kept for a
// while. Making it takes a twentieth of the time at most, however often it is asked for.
// Threads: any.
template <typename T>
class CachedValue {
 public:
  using Value = std::shared_ptr<const T>;
  using Done = std::function<void(const Value&)>;
  static constexpr int kRestsPerRun = 20;

  // `make` returns null when it cannot: then the value before stays.
  CachedValue(std::function<Value()> make, Duration keep_for)
      : make_(std::move(make)), keep_for_(keep_for) {}
  ~CachedValue() { Stop(); }

  // The newest there is; null: none yet. Has another one made if it is old.
  Value Newest();
  // The same; waits for the first one. `done` may run before this returns, and must not block.
  void Ask(Done done);
  // Who waits is given null.
  void Stop();

 private:
  void Refresh();  // with the lock held
  void Loop();

  const std::function<Value()> make_;
  const Duration keep_for_;
  std::mutex mutex_;
  std::condition_variable wake_;
  Value value_;
  Instant fresh_until_;
  bool is_wanted_ = false;
  bool stopping_ = false;
  std::vector<Done> waiting_;
  std::thread thread_;
};

template <typename T>
void CachedValue<T>::Refresh() {
  if (stopping_ || is_wanted_ || SystemClock().Now() < fresh_until_) return;
  is_wanted_ = true;
  if (!thread_.joinable()) thread_ = std::thread([this] { Loop(); });
  wake_.notify_one();
}

template <typename T>
typename CachedValue<T>::Value CachedValue<T>::Newest() {
  const std::lock_guard lock(mutex_);
  Refresh();
  return value_;
}

template <typename T>
void CachedValue<T>::Ask(Done done) {
  Value value;
  {
    const std::lock_guard lock(mutex_);
    Refresh();
    if (value_ == nullptr && is_wanted_) {
      waiting_.push_back(std::move(done));
      return;
    }
    value = value_;
  }
  done(value);
}

template <typename T>
void CachedValue<T>::Loop() {
  std::unique_lock lock(mutex_);
  while (true) {
    wake_.wait(lock, [this] { return stopping_ || is_wanted_; });
    if (stopping_) return;
    lock.unlock();
    const Instant began = SystemClock().Now();
    Value made = make_();
    const Instant now = SystemClock().Now();
    lock.lock();
    if (made != nullptr) value_ = std::move(made);
    fresh_until_ = now + std::max(keep_for_, (now - began) * kRestsPerRun);
    is_wanted_ = false;
    const auto waiting = std::exchange(waiting_, {});
    const Value value = value_;
    lock.unlock();
    for (const auto& done : waiting) done(value);
    lock.lock();
  }
}

template <typename T>
void CachedValue<T>::Stop() {
  std::thread thread;
  std::vector<Done> waiting;
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    thread.swap(thread_);
    wake_.notify_all();
  }
  if (thread.joinable()) thread.join();
  {
    const std::lock_guard lock(mutex_);
    waiting.swap(waiting_);
    is_wanted_ = false;
  }
  for (const auto& done : waiting) done(nullptr);
}

}  // namespace carillon
