#pragma once

#include <cstdint>
#include <deque>

#include "base/time/clock.h"

namespace carillon {

// Decides whether a backlog is stuck: it grows, or it does not move. A backlog that shrinks is not
// stuck, however large or old it is.
//
// A backlog becomes stuck when it has existed for kWindow, and is no smaller than it was kWindow
// and half of kWindow ago. It stays stuck until it is empty, or smaller than at both these times.
//
// Pure. One caller at a time. Memory: the samples of kWindow.
class BacklogWatch {
 public:
  static constexpr Duration kWindow = std::chrono::seconds(30);

  // Call it about once a second. `size` is in any unit, and leaves out what is merely on its way.
  void Sample(std::uint64_t size, Instant now);
  bool is_stuck() const { return is_stuck_; }

 private:
  struct Point {
    Instant when;
    std::uint64_t size = 0;
  };

  std::deque<Point> points_;  // since the backlog was last empty, the oldest first
  bool is_stuck_ = false;
};

}  // namespace carillon
