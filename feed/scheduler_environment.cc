#include "feed/scheduler_environment.h"

#include <condition_variable>
#include <utility>

#include "base/process/work.h"

namespace carillon {
namespace {

class SystemCondition final : public SchedulerEnvironment::Condition {
 public:
  void Wait(std::unique_lock<std::mutex>* lock) override {
    variable_.wait(*lock);  // NOLINT(bugprone-spuriously-wake-up-functions): the caller loops
  }
  void WaitFor(std::unique_lock<std::mutex>* lock, Duration time) override {
    variable_.wait_for(*lock, time);  // NOLINT(bugprone-spuriously-wake-up-functions): as above
  }
  void NotifyOne() override { variable_.notify_one(); }
  void NotifyAll() override { variable_.notify_all(); }

 private:
  std::condition_variable variable_;
};

class SystemThreads final : public SchedulerEnvironment {
 public:
  Instant Now() const override { return system_->Now(); }
  WallTime WallNow() const override { return system_->WallNow(); }
  std::uint64_t RandomNumber() override { return system_->RandomNumber(); }
  void Sleep(Duration time) override { system_->Sleep(time); }
  std::unique_ptr<Thread> Start(std::function<void()> work) override {
    return system_->Start(std::move(work));
  }
  std::unique_ptr<Condition> NewCondition() override { return std::make_unique<SystemCondition>(); }
  void Classify(WorkKind kind, const char* name) override { ClassifyThread(kind, name); }

 private:
  Environment* const system_ = SystemEnvironment();
};

}  // namespace

SchedulerEnvironment* SystemSchedulerEnvironment() {
  static SystemThreads environment;
  return &environment;
}

}  // namespace carillon
