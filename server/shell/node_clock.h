#pragma once

#include <mutex>
#include <optional>

#include "base/time/clock.h"
#include "server/node/protocol/effects.h"
#include "server/node/protocol/input.h"

namespace carillon {

// The clock of a node and its store: the machine's clock, minus the error that the node has
// measured against the other nodes (SetClock). Once those nodes have confirmed the time
// (SetClock::holds), this clock ignores jumps of the machine's clock by more than
// MemberClocks::kTolerance.
//
// Threads: any.
class NodeClock final : public Clock {
 public:
  static constexpr Duration kSettle = std::chrono::minutes(10);

  // `machine` outlives it.
  explicit NodeClock(const Clock* machine, Duration settle = kSettle);

  Instant Now() const override { return machine_->Now(); }
  WallTime WallNow() const override { return Read().wall; }
  // The time has settled if the other nodes agree with it (SetClock::knows_time), and it has run
  // with the steady clock for `settle`, since the start and since a call has last found a jump.
  std::optional<WallTime> SettledNow() const override;
  NodeTime Read() const;

  void Set(const SetClock& set);

 private:
  NodeTime ReadLocked() const;

  const Clock* const machine_;
  const Duration settle_;
  mutable std::mutex mutex_;
  mutable Duration offset_;   // of the machine's wall clock from its steady one, when read last
  mutable Duration ahead_{};  // subtracted from the machine's wall clock
  mutable Duration steady_offset_;  // the WallOffset of this clock at the last SettledNow
  mutable Instant steady_since_;
  bool holds_ = false;
  bool knows_time_ = true;
};

}  // namespace carillon
