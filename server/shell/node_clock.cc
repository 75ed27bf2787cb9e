#include "server/shell/node_clock.h"

#include "server/node/membership/member_clocks.h"

namespace carillon {

NodeClock::NodeClock(const Clock* machine, Duration settle)
    : machine_(machine),
      settle_(settle),
      offset_(WallOffset(machine->WallNow(), machine->Now())),
      steady_offset_(offset_),
      steady_since_(machine->Now()) {}

NodeTime NodeClock::Read() const {
  const std::lock_guard lock(mutex_);
  return ReadLocked();
}

NodeTime NodeClock::ReadLocked() const {
  const Instant now = machine_->Now();
  const WallTime wall = machine_->WallNow();
  const Duration offset = WallOffset(wall, now);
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

std::optional<WallTime> NodeClock::SettledNow() const {
  constexpr Duration kJump = std::chrono::minutes(1);  // a clock that is slewed moves far less
  const std::lock_guard lock(mutex_);
  const NodeTime time = ReadLocked();
  const Duration offset = WallOffset(time.wall, time.now);
  if (std::chrono::abs(offset - steady_offset_) > kJump) steady_since_ = time.now;
  steady_offset_ = offset;
  if (!knows_time_ || time.now - steady_since_ < settle_) return std::nullopt;
  return time.wall;
}

}  // namespace carillon
