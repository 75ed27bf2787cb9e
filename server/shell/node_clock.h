#pragma once

#include <mutex>

#include "base/time/clock.h"
#include "server/node/protocol/effects.h"
#include "server/node/protocol/input.h"

namespace carillon {

// The clock of a node and of its store: the machine's, less what the node has found it to be ahead
// (SetClock). When somebody sets the machine's clock by more than MemberClocks::kTolerance, and the
// node wants that held, it goes on as if nobody had.
//
// Threads: any.
class NodeClock final : public Clock {
 public:
  explicit NodeClock(const Clock* machine);  // outlives it

  Instant Now() const override { return machine_->Now(); }
  WallTime WallNow() const override { return Read().wall; }
  NodeTime Read() const;

  void Set(const SetClock& set);
  // Whether it may decide what is removed for good.
  bool KnowsTime() const;

 private:
  const Clock* const machine_;
  mutable std::mutex mutex_;
  mutable Duration offset_;   // of the machine's wall clock from its steady one, when read last
  mutable Duration ahead_{};  // taken off the machine's wall clock
  bool holds_ = false;
  bool knows_time_ = true;
};

}  // namespace carillon
