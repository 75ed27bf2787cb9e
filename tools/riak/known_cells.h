#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/time/clock.h"

namespace carillon::riak {

// The cells for which a gateway has lately sent a seal. Pure. One caller at a time.
class KnownCells {
 public:
  // Well within the time after which the cluster gives up a writer.
  static constexpr Duration kLiveTime = std::chrono::minutes(1);
  static constexpr Duration kMemory = std::chrono::hours(1);
  static constexpr std::size_t kMaxCells = 10'000;  // then it forgets all

  void Note(const std::string& dc, const std::string& cell, Instant now) {
    if (sealed_at_.size() > kMaxCells) sealed_at_.clear();
    sealed_at_[{dc, cell}] = now;
  }

  // False: the cell must be announced before seconds wait for it.
  bool IsLive(const std::string& dc, const std::string& cell, Instant now) const {
    const auto found = sealed_at_.find({dc, cell});
    return found != sealed_at_.end() && now - found->second < kLiveTime;
  }

  // An empty list names no cell. Returns its sender, unless several cells use this gateway.
  std::optional<std::string> OnlyCell(const std::string& dc, Instant now) const {
    std::optional<std::string> only;
    for (auto one = sealed_at_.lower_bound({dc, ""});
         one != sealed_at_.end() && one->first.first == dc; ++one) {
      if (now - one->second >= kMemory) continue;
      if (only) return std::nullopt;
      only = one->first.second;
    }
    return only;
  }

 private:
  std::map<std::pair<std::string, std::string>, Instant> sealed_at_;
};

}  // namespace carillon::riak
