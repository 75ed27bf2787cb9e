#include "tools/postgres/rows/silence_watch.h"

namespace carillon::postgres {

SilenceWatch::Action SilenceWatch::HandleTick() {
  return ++ticks_ < kQuietTicks ? Action::kWait : Action::kProbe;
}

SilenceWatch::Action SilenceWatch::HandleProbe(Outcome outcome, bool may_move) {
  // A node that stops, or has too many connections, refuses the probe and finishes the query.
  if (offset_ == 0 && outcome != Outcome::kTimedOut) {
    ticks_ = 0;
    rounds_ = 0;
    misses_ = outcome == Outcome::kNotRunning ? misses_ + 1 : 0;
    return misses_ < max_misses_ ? Action::kWait : Action::kReconnect;
  }
  const bool is_alive = outcome == Outcome::kAnswered || outcome == Outcome::kNotRunning;
  if (may_move && is_alive) return Action::kMove;
  if (may_move && ++offset_ < nodes_) return Action::kProbe;
  offset_ = 0;
  return ++rounds_ < kMaxRounds ? Action::kProbe : Action::kFail;
}

}  // namespace carillon::postgres
