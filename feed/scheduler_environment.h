#pragma once

#include <memory>
#include <mutex>

#include "base/process/environment.h"
#include "base/process/work.h"

namespace carillon {

// An Environment whose threads can wake each other, as those of a Scheduler do. A node uses the
// system's threads, and the simulator uses fibers. Threads: any, at once.
class SchedulerEnvironment : public Environment {
 public:
  // As std::condition_variable: a wait releases `lock` meanwhile, and may end without a reason.
  // The caller holds no other lock.
  class Condition {
   public:
    virtual ~Condition() = default;
    virtual void Wait(std::unique_lock<std::mutex>* lock) = 0;
    virtual void WaitFor(std::unique_lock<std::mutex>* lock, Duration time) = 0;
    virtual void NotifyOne() = 0;
    virtual void NotifyAll() = 0;
  };

  virtual std::unique_ptr<Condition> NewCondition() = 0;
  // As ClassifyThread.
  virtual void Classify(WorkKind kind, const char* name) = 0;
};

// The real clock, randomness, and threads. The object lives as long as the process.
SchedulerEnvironment* SystemSchedulerEnvironment();

}  // namespace carillon
