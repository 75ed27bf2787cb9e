#include "server/shell/node_clock.h"

#include "server/node/membership/member_clocks.h"

namespace carillon {
namespace {

Duration OffsetOf(WallTime wall, Instant now) {
  return wall.time_since_epoch() - now.time_since_epoch();
}

}  // namespace

NodeClock::NodeClock(const Clock* machine)
    : machine_(machine), offset_(OffsetOf(machine->WallNow(), machine->Now())) {}

NodeTime NodeClock::Read() const {
  const std::lock_guard lock(mutex_);
  const Instant now = machine_->Now();
  const WallTime wall = machine_->WallNow();
  const Duration offset = OffsetOf(wall, now);
  const Duration jump = offset - offset_;
  if (holds_ && std::chrono::abs(jump) > MemberClocks::kTolerance) ahead_ += jump;
  offset_ = offset;
  return {.now = now, .wall = wall - ahead_, .ahead = ahead_};
}

void NodeClock::Set(const SetClock& set) {
  const std::lock_guard lock(mutex_);
  ahead_ += set.change;
  holds_ = set.holds;
  knows_time_ = set.knows_time;
}

bool NodeClock::KnowsTime() const {
  const std::lock_guard lock(mutex_);
  return knows_time_;
}

}  // namespace carillon
