#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <map>
#include <utility>

#include "base/process/work.h"

namespace carillon {

// A queue that shares time between kinds of work by their weights, however many items each has
// queued. Items of one kind keep their order. A kind saves up no time while it has no items.
// Pure. One caller at a time.
template <typename Item>
class FairQueue {
 public:
  void Push(WorkKind kind, Item item) {
    Line& line = lines_[kind];
    line.used = std::max(line.used, floor_);
    line.items.push_back(std::move(item));
    ++size_;
  }

  // The oldest item of the kind that has used the least of its share. Requires: !empty().
  std::pair<WorkKind, Item> Pop() {
    auto& [kind, line] = *std::ranges::min_element(lines_, {}, [](const auto& one) {
      return one.second.items.empty() ? Duration::max() : one.second.used;
    });
    floor_ = line.used;
    std::pair<WorkKind, Item> next(kind, std::move(line.items.front()));
    line.items.pop_front();
    --size_;
    return next;
  }

  // Records that an item of `kind` has taken `time`. A kind's debt is limited, so that it does not
  // pay for long after an item that hung.
  void Charge(WorkKind kind, Duration time) {
    constexpr Duration kMaxDebt = std::chrono::milliseconds(200);
    Duration& used = lines_[kind].used;
    used = std::min(used + time / WeightOf(kind), floor_ + kMaxDebt);
  }

  bool empty() const { return size_ == 0; }
  std::size_t size() const { return size_; }

 private:
  struct Line {
    std::deque<Item> items;
    Duration used{};  // divided by the kind's weight
  };

  std::map<WorkKind, Line> lines_;
  Duration floor_{};  // `used` of the kind that went last
  std::size_t size_ = 0;
};

}  // namespace carillon
