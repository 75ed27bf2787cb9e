#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/ids.h"

// Up to which second a bucket is unlikely to grow. Pure.
namespace carillon {

// How long after its end a second that is not complete counts as still growing.
inline constexpr std::uint64_t kSecondsToSettle = 8;

// Returns the newest second that is unlikely to get more events: the watermark `complete_to` while
// the writers seal in time, else the newest second that ended `wait_seconds` ago. So readers are
// held back neither by an old seal nor by a writer that has crashed or never seals. `now_seconds`
// must be from before the events were read.
inline Epoch SettledTo(std::optional<Epoch> complete_to, std::uint64_t now_seconds,
                       std::uint64_t wait_seconds = kSecondsToSettle) {
  const Epoch by_clock(now_seconds - std::min(now_seconds, wait_seconds + 1));
  return std::max(complete_to.value_or(Epoch()), by_clock);
}

}  // namespace carillon
