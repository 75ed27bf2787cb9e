#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "base/time/clock.h"

namespace carillon {

// Limits the average rate of a transfer. The caller reports each block of bytes that it sends
// (Use), and waits until free_at() before it sends the next. Pure. Threads: one caller at a time.
class Bandwidth {
 public:
  // 0: no limit.
  explicit Bandwidth(std::uint64_t bytes_per_second = 0) : bytes_per_second_(bytes_per_second) {}

  std::uint64_t bytes_per_second() const { return bytes_per_second_; }
  // The earliest time at which the caller may send more bytes.
  Instant free_at() const { return free_at_; }
  // Records that the transfer of `bytes` begins at `now`, and moves free_at() later by the time
  // that so many bytes take at the rate limit.
  void Use(std::uint64_t bytes, Instant now) {
    if (bytes_per_second_ == 0) return;
    const std::chrono::microseconds time(bytes * 1'000'000 / bytes_per_second_);
    free_at_ = std::max(free_at_, now - kUnused) + time;
  }

 private:
  // Up to this much unused time is credited, so that late wake-ups do not lower the rate.
  static constexpr Duration kUnused = std::chrono::milliseconds(100);

  std::uint64_t bytes_per_second_;
  Instant free_at_ = Instant::min();
};

}  // namespace carillon
