#pragma once

#include <mutex>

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
  explicit NodeClock(const Clock* machine);  // outlives it

  Instant Now() const override { return machine_->Now(); }
  WallTime WallNow() const override { return Read().wall; }
  NodeTime Read() const;

  void Set(const SetClock& set);
  // Whether the time is reliable enough to remove expired data, which cannot be undone.
  bool KnowsTime() const;

 private:
  const Clock* const machine_;
  mutable std::mutex mutex_;
  mutable Duration offset_;   // of the machine's wall clock from its steady one, when read last
  mutable Duration ahead_{};  // subtracted from the machine's wall clock
  bool holds_ = false;
  bool knows_time_ = true;
};

}  // namespace carillon
