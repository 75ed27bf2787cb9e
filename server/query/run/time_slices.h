#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <utility>

#include "base/ids.h"
#include "base/status.h"

namespace carillon {

// Cuts the time range of a source into slices whose partial results have about the same size. It
// goes by the number of events, and learns from each slice how many bytes an event yields. Pure,
// but for the callback; one caller at a time.
class TimeSlices {
 public:
  // Counts the events of `range` in bins of `seconds`, by the first second of each bin.
  using Count = std::function<StatusOr<std::map<std::uint64_t, std::uint64_t>>(
      const EpochRange& range, std::uint64_t seconds)>;

  TimeSlices(const EpochRange& range, std::size_t slice_bytes, Count count);

  // Returns the next slice. It is the same until Advance or Shrink. The slices cover the whole
  // range, also where nothing was counted. Errors: those of `count`.
  StatusOr<EpochRange> Next();
  // Accepts that slice, whose partial result had `bytes`. False: it was the last one.
  bool Advance(std::size_t bytes);
  // Asks for a smaller slice instead. False: there is none.
  bool Shrink();

 private:
  struct Bin {
    std::uint64_t first = 0;
    std::uint64_t seconds = 0;
    std::uint64_t events = 0;
  };

  Status CountInFront(const EpochRange& range, std::uint64_t seconds);

  EpochRange left_;
  const std::size_t slice_bytes_;
  const Count count_;
  bool is_counted_ = false;
  std::deque<Bin> bins_;  // of `left_`
  std::uint64_t wanted_events_;
  // Of the slice that Next has returned.
  std::size_t taken_bins_ = 0;
  std::uint64_t taken_events_ = 0;
};

}  // namespace carillon
