#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "base/process/mailbox_thread.h"
#include "base/time/clock.h"

namespace carillon {

// Caches a value that is slow to compute. A background thread computes it on demand, and then rests
// (SurveyTimer), however often the value is requested. Threads: any.
template <typename T>
class CachedValue {
 public:
  using Value = std::shared_ptr<const T>;
  using Done = std::function<void(const Value&)>;

  // If `make` fails, it returns null, and the previous value stays.
  CachedValue(std::function<Value()> make, Duration keep_for)
      : make_(std::move(make)), keep_for_(keep_for) {}
  ~CachedValue() { Stop(); }

  // The newest value; null: none yet. Starts a refresh if the value is old.
  Value Newest();
  // As Newest, but null if the value has been old for more than `keep_for`.
  Value Recent();
  // Passes the value to `done`, after a refresh if the value is old. `done` may run before this
  // returns, and must not block.
  void Ask(Done done);
  // Stops the background thread. Callbacks of Ask that still wait for a value are called with null.
  void Stop();

 private:
  void Refresh();  // with the lock held
  void Loop();

  const std::function<Value()> make_;
  const Duration keep_for_;
  std::mutex mutex_;
  Value value_;
  Instant fresh_until_;
  bool is_wanted_ = false;
  bool stopping_ = false;
  std::vector<Done> waiting_;
  MailboxThread<> thread_;
};

template <typename T>
void CachedValue<T>::Refresh() {
  if (stopping_ || is_wanted_ || SystemClock().Now() < fresh_until_) return;
  is_wanted_ = true;
  if (!thread_.is_running()) thread_.Start(WorkKind::kRepair, "survey", [this] { Loop(); });
  thread_.Post({});
}

template <typename T>
typename CachedValue<T>::Value CachedValue<T>::Newest() {
  const std::lock_guard lock(mutex_);
  Refresh();
  return value_;
}

template <typename T>
typename CachedValue<T>::Value CachedValue<T>::Recent() {
  const std::lock_guard lock(mutex_);
  Refresh();
  return SystemClock().Now() < fresh_until_ + keep_for_ ? value_ : nullptr;
}

template <typename T>
void CachedValue<T>::Ask(Done done) {
  Value value;
  {
    const std::lock_guard lock(mutex_);
    Refresh();
    if (is_wanted_) {
      waiting_.push_back(std::move(done));
      return;
    }
    value = value_;
  }
  done(value);
}

template <typename T>
void CachedValue<T>::Loop() {
  while (const auto wishes = thread_.Wait()) {
    if (wishes->empty()) continue;
    const SurveyTimer timer;
    Value made = make_();
    const Instant now = SystemClock().Now();
    std::unique_lock lock(mutex_);
    if (made != nullptr) value_ = std::move(made);
    fresh_until_ = now + timer.Rest(keep_for_);
    is_wanted_ = false;
    const auto waiting = std::exchange(waiting_, {});
    const Value value = value_;
    lock.unlock();
    for (const auto& done : waiting) done(value);
  }
}

template <typename T>
void CachedValue<T>::Stop() {
  std::unique_lock lock(mutex_);
  if (std::exchange(stopping_, true)) return;
  lock.unlock();
  thread_.Stop();
  lock.lock();
  const auto waiting = std::exchange(waiting_, {});
  is_wanted_ = false;
  lock.unlock();
  for (const auto& done : waiting) done(nullptr);
}

}  // namespace carillon
