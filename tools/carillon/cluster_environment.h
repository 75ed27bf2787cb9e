#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "base/process/environment.h"
#include "base/time/cluster_clock.h"
#include "client/client.h"

namespace carillon {

class AdminCalls;

// The real Environment, with the cluster's time (ClockCorrection). A copy that took its range from
// a wrong clock would leave events out, and succeed.
// Threads: any, at once; the three calls that ask the cluster, one caller at a time.
class ClusterEnvironment final : public Environment {
 public:
  explicit ClusterEnvironment(UnsettledTime unsettled) : clock_(unsettled) {}

  // Connects lazily. Errors: those of Client::Connect.
  Status Connect(ClientOptions options);
  // Asks a node for the time, and warns when this machine's clock has become wrong. Without an
  // answer, the time runs on. Requires: Connect has succeeded.
  void Refresh();
  // The same, unless it was done in the last few seconds.
  void RefreshIfDue();

  Instant Now() const override { return clock_.Now(); }
  WallTime WallNow() const override { return clock_.WallNow(); }
  std::optional<WallTime> SettledNow() const override { return clock_.SettledNow(); }
  std::uint64_t RandomNumber() override { return SystemEnvironment()->RandomNumber(); }
  void Sleep(Duration time) override { SystemEnvironment()->Sleep(time); }
  std::unique_ptr<Thread> Start(std::function<void()> work) override {
    return SystemEnvironment()->Start(std::move(work));
  }

 private:
  ClusterClock clock_;
  std::shared_ptr<AdminCalls> calls_;
  Instant due_at_{};
  bool has_warned_ = false;
};

}  // namespace carillon
