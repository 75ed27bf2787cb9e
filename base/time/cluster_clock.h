#pragma once

#include <cstddef>
#include <mutex>
#include <optional>

#include "base/time/clock_correction.h"

namespace carillon {

// The clock of a program outside the nodes: the machine's, with a ClockCorrection, which describes
// the calls. Threads: any, at once.
class ClusterClock final : public Clock {
 public:
  explicit ClusterClock(UnsettledTime unsettled) : correction_(unsettled) {}

  Instant Now() const override { return SystemClock().Now(); }
  WallTime WallNow() const override {
    const std::lock_guard lock(mutex_);
    return correction_.TimeAt(ReadMachine());
  }
  std::optional<WallTime> SettledNow() const override {
    const std::optional<ClusterTime> time = cluster_time();
    return time && time->is_settled ? std::optional(time->wall) : std::nullopt;
  }

  // `time` is nullopt if the answer has none.
  void Hear(std::size_t source, const std::optional<ClusterTime>& time, Instant asked) {
    const std::lock_guard lock(mutex_);
    if (time) correction_.Hear(source, *time, asked, ReadMachine());
  }
  std::optional<ClusterTime> cluster_time() const {
    const std::lock_guard lock(mutex_);
    return correction_.ClusterTimeAt(ReadMachine());
  }
  std::optional<ClockError> error() const {
    const std::lock_guard lock(mutex_);
    return correction_.ErrorAt(ReadMachine());
  }

 private:
  ClockCorrection::Local ReadMachine() const {
    return {.now = Now(), .wall = SystemClock().WallNow()};
  }

  mutable std::mutex mutex_;
  ClockCorrection correction_;
};

}  // namespace carillon
