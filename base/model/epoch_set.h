#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.h"

namespace carillon {

inline constexpr std::uint64_t kHourSeconds = 3600;
inline constexpr std::uint64_t kDaySeconds = 24 * kHourSeconds;
inline constexpr EpochRange kEveryEpoch{.first = Epoch(0), .limit = Epoch(kMaxEpoch + 1)};

// The seconds from `first` up to, but not including, `limit`.
constexpr EpochRange EpochsFrom(std::uint64_t first, std::uint64_t limit) {
  return {.first = Epoch(first), .limit = Epoch(limit)};
}
// The seconds of an hour. Hours count from 1970.
constexpr EpochRange EpochsOfHour(std::uint64_t hour) {
  return EpochsFrom(hour * kHourSeconds, (hour + 1) * kHourSeconds);
}

// A set of seconds, kept as ranges that neither overlap nor touch.
//
// Pure. Threads: one caller at a time. Cost of a call: O(log ranges), plus the ranges that it
// changes or returns.
class EpochSet {
 public:
  // An empty range changes nothing.
  void Add(const EpochRange& range);
  void Add(const EpochSet& other);
  void Erase(const EpochRange& range);

  bool empty() const { return ranges_.empty(); }
  bool Overlaps(const EpochRange& range) const { return FirstIn(range).has_value(); }
  // FirstIn returns the set's oldest range that overlaps `within`, and LastIn its newest, cut to
  // `within`. nullopt: no range overlaps it.
  std::optional<EpochRange> FirstIn(const EpochRange& within) const;
  std::optional<EpochRange> LastIn(const EpochRange& within) const;
  // The set's ranges of seconds, oldest first.
  std::vector<EpochRange> ranges() const;

  friend bool operator==(const EpochSet&, const EpochSet&) = default;

 private:
  std::map<Epoch, Epoch> ranges_;  // the limit of each range, by its first second
};

}  // namespace carillon
