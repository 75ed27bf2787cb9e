#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

// The seam for time. Pure code takes an Instant or a WallTime as an argument; only the shell asks
// a Clock.
namespace carillon {

using Duration = std::chrono::nanoseconds;

// Monotonic; the zero means nothing. For deadlines and intervals.
using Instant = std::chrono::time_point<std::chrono::steady_clock, Duration>;
// UTC since 1970; may jump. For epochs and expiry.
using WallTime = std::chrono::time_point<std::chrono::system_clock, Duration>;

inline std::uint64_t WallSeconds(WallTime time) {
  const auto seconds = std::chrono::floor<std::chrono::seconds>(time.time_since_epoch()).count();
  return seconds < 0 ? 0 : static_cast<std::uint64_t>(seconds);
}

// How far the wall clock is ahead of the steady one. It changes when somebody sets the wall clock.
inline Duration WallOffset(WallTime wall, Instant now) {
  return wall.time_since_epoch() - now.time_since_epoch();
}

// Nodes keep their own clocks while those differ by no more than this.
inline constexpr std::uint64_t kClockToleranceSeconds = 300;

// Whether the second `mark` was noted while a clock was ahead, so that it must be ignored.
inline bool IsFromFuture(std::uint64_t mark, std::uint64_t now_seconds) {
  return mark > now_seconds + kClockToleranceSeconds;
}

// Threads: any.
class Clock {
 public:
  virtual ~Clock() = default;
  virtual Instant Now() const = 0;
  virtual WallTime WallNow() const = 0;
  // The time for all code that destroys state because of its age. nullopt: the clock may be wrong,
  // so nothing counts as old. The default suits a simulated clock.
  virtual std::optional<WallTime> SettledNow() const { return WallNow(); }
};

// The machine's own clocks. Nothing checks them, so they never settle. Lives for ever.
const Clock& SystemClock();

}  // namespace carillon
