#include "tests/sim/feed/sim_environment.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "base/check.h"

namespace carillon {
namespace {

std::uint64_t WorldTimeOf(Duration time) {
  const auto micros = std::chrono::ceil<std::chrono::microseconds>(std::max(time, Duration(0)));
  return static_cast<std::uint64_t>(micros.count());
}

struct FiberThread final : Environment::Thread {
  ~FiberThread() override {
    while (!has_ended) fibers->AwaitFiber([this](const auto& wake) { on_end = wake; });
  }
  Fibers* fibers = nullptr;
  bool has_ended = false;
  std::function<void(bool)> on_end;
};

// NotifyOne wakes the fiber that has waited longest.
class FiberCondition final : public SchedulerEnvironment::Condition {
 public:
  FiberCondition(EventQueue* events, Fibers* fibers) : events_(events), fibers_(fibers) {}

  void Wait(std::unique_lock<std::mutex>* lock) override { Block(lock, std::nullopt); }
  void WaitFor(std::unique_lock<std::mutex>* lock, Duration time) override { Block(lock, time); }
  void NotifyOne() override {
    if (!waiters_.empty()) waiters_.extract(waiters_.begin()).mapped()(true);
  }
  void NotifyAll() override {
    while (!waiters_.empty()) NotifyOne();
  }

 private:
  void Block(std::unique_lock<std::mutex>* lock, std::optional<Duration> timeout) {
    const std::uint64_t id = ++last_id_;
    lock->unlock();
    fibers_->AwaitFiber([&](const auto& wake) {
      waiters_[id] = wake;
      if (timeout) events_->After(WorldTimeOf(*timeout), [wake] { wake(true); });
    });
    waiters_.erase(id);
    lock->lock();
  }

  EventQueue* const events_;
  Fibers* const fibers_;
  std::map<std::uint64_t, std::function<void(bool)>> waiters_;
  std::uint64_t last_id_ = 0;
};

}  // namespace

void SimEnvironment::Sleep(Duration time) {
  CHECK(fibers_->Sleep(WorldTimeOf(time)));
}

std::unique_ptr<Environment::Thread> SimEnvironment::Start(std::function<void()> work) {
  auto thread = std::make_unique<FiberThread>();
  thread->fibers = fibers_;
  fibers_->Spawn([thread = thread.get(), work = std::move(work)] {
    work();
    thread->has_ended = true;
    if (thread->on_end) thread->on_end(true);
  });
  return thread;
}

std::unique_ptr<SchedulerEnvironment::Condition> SimEnvironment::NewCondition() {
  return std::make_unique<FiberCondition>(&shared_->events, fibers_);
}

}  // namespace carillon
