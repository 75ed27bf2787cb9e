#pragma once

#include <chrono>

#include "base/time/clock.h"

namespace carillon {

// A clock that moves when a test changes `passed`.
class SetClock final : public Clock {
 public:
  Instant Now() const override { return Instant(std::chrono::hours(1)) + passed; }
  WallTime WallNow() const override { return WallTime(std::chrono::hours(1'000)) + passed; }
  Duration passed{};
};

}  // namespace carillon
