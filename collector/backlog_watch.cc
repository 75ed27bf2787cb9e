#include "collector/backlog_watch.h"

#include <algorithm>

namespace carillon {

void BacklogWatch::Sample(std::uint64_t size, Instant now) {
  // After a pause of this process, the backlog has had no chance to move.
  if (size == 0 || (!points_.empty() && now - points_.back().when > kWindow / 2)) {
    points_.clear();
    is_stuck_ = false;
  }
  if (size == 0) return;
  points_.push_back({.when = now, .size = size});
  while (points_.size() > 1 && now - points_[1].when >= kWindow) points_.pop_front();
  if (now - points_.front().when < kWindow) return;
  const auto middle = std::ranges::lower_bound(points_, now - kWindow / 2, {}, &Point::when);
  if (size >= std::max(points_.front().size, middle->size)) is_stuck_ = true;
  if (size < std::min(points_.front().size, middle->size)) is_stuck_ = false;
}

}  // namespace carillon
