#include "feed/sink.h"

#include <algorithm>

namespace carillon {

Duration UntilSecond(std::uint64_t second, const Clock& clock) {
  constexpr Duration kMoment = std::chrono::milliseconds(50);
  const WallTime now = clock.WallNow();
  const std::chrono::seconds then(std::min(second, WallSeconds(now) + kDaySeconds));
  return std::max<Duration>(then - now.time_since_epoch(), kMoment);
}

Duration UntilDue(const EpochSet& pending, const Clock& clock, std::uint64_t delay) {
  const std::optional<EpochRange> first = pending.FirstIn(kEveryEpoch);
  return first ? UntilSecond(first->first.value() + 1 + delay, clock) : kNoTurn;
}

Sink::Backlog Sink::BacklogOf(const EpochSet& pending) const {
  const std::optional<EpochRange> oldest = pending.FirstIn(kEveryEpoch);
  return {.since = oldest ? std::optional(oldest->first.value()) : std::nullopt, .trouble = {}};
}

}  // namespace carillon
