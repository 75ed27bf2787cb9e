#pragma once

#include <cstdint>
#include <vector>

#include "base/model/bucket_edges.h"
#include "base/model/epoch_set.h"
#include "server/query/counts/count_block.h"

// Arithmetic on the seconds that blocks of counts cover. Pure.
namespace carillon {

// A block of event counts has 60 time steps. These are the seconds in one step: 1 if the block
// covers a minute, and 60 if it covers an hour.
inline constexpr std::uint64_t kStepOfMinutes = 1;
inline constexpr std::uint64_t kStepOfHours = 60;

inline std::uint64_t LengthOf(const EpochRange& range) {
  return range.limit.value() - range.first.value();
}

// The ranges of `set`, cut to `within`.
inline std::vector<EpochRange> RangesWithin(const EpochSet& set, EpochRange within) {
  std::vector<EpochRange> ranges;
  while (const std::optional<EpochRange> next = set.FirstIn(within)) {
    ranges.push_back(*next);
    within.first = next->limit;
  }
  return ranges;
}

inline std::uint64_t SecondsWithin(const EpochSet& set, const EpochRange& within) {
  std::uint64_t seconds = 0;
  for (const EpochRange& range : RangesWithin(set, within)) seconds += LengthOf(range);
  return seconds;
}

// Returns `set` with those gaps filled that contain no second of `occupied`, so that one list
// request can cover several ranges.
inline EpochSet Bridged(EpochSet set, const EpochSet& occupied) {
  const std::vector<EpochRange> ranges = set.ranges();
  for (std::size_t i = 1; i < ranges.size(); ++i) {
    const EpochRange gap{.first = ranges[i - 1].limit, .limit = ranges[i].first};
    if (!occupied.Overlaps(gap)) set.Add(gap);
  }
  return set;
}

inline EpochRange WholeBlocksOf(const EpochRange& range, std::uint64_t step) {
  const std::uint64_t size = step * kBlockSteps;
  return EpochsFrom(range.first.value() / size * size,
                    (range.limit.value() + size - 1) / size * size);
}

inline EpochRange SecondsOfBlock(std::uint64_t first, std::uint64_t step) {
  return EpochsFrom(first, first + step * kBlockSteps);
}

inline EpochRange EpochsOfDay(std::uint64_t day) {
  return EpochsFrom(day * kDaySeconds, (day + 1) * kDaySeconds);
}

// The first second that is sure not to expire during a query.
inline std::uint64_t FirstUnexpired(std::uint64_t ttl, std::uint64_t now) {
  constexpr std::uint64_t kMargin = 2;
  return EdgesOf({.ttl_seconds = ttl}, now).ShownFor(kMargin).value();
}

}  // namespace carillon
