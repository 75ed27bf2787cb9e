#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "feed/scheduler_environment.h"
#include "tests/sim/cluster/cluster_machine.h"
#include "tests/sim/cluster/cluster_shared.h"
#include "tests/sim/feed/fibers.h"

namespace carillon {

// The clock and the randomness of a simulated world. Its threads are fibers, all of one priority.
// Only a fiber may wait, so a fiber stops each TaskGroup and destroys each Scheduler. A fiber may
// do so during Fibers::End, but must not call Sleep then.
class SimEnvironment final : public SchedulerEnvironment {
 public:
  SimEnvironment(ClusterShared* shared, Fibers* fibers)
      : shared_(shared), fibers_(fibers), clock_(&shared->events) {}

  Instant Now() const override { return clock_.Now(); }
  WallTime WallNow() const override { return clock_.WallNow(); }
  std::uint64_t RandomNumber() override { return shared_->random.Next(); }
  void Sleep(Duration time) override;
  std::unique_ptr<Thread> Start(std::function<void()> work) override;
  std::unique_ptr<Condition> NewCondition() override;
  void Classify(WorkKind /*kind*/, const char* /*name*/) override {}

 private:
  ClusterShared* const shared_;
  Fibers* const fibers_;
  const MachineClock clock_;
};

}  // namespace carillon
