#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/ids.h"

// Estimates the newest second of a bucket that is unlikely to get more events. Pure.
namespace carillon {

// How long after its end a second that is not complete counts as still growing.
inline constexpr std::uint64_t kSecondsToSettle = 8;

// Returns the newest second that is unlikely to get more events. That is the later of the watermark
// `complete_to` and the newest second that ended `wait_seconds` ago. So a writer that seals late,
// never seals, or has crashed delays readers by at most `wait_seconds`. `now_seconds` must be taken
// before the events are read.
inline Epoch SettledTo(std::optional<Epoch> complete_to, std::uint64_t now_seconds,
                       std::uint64_t wait_seconds = kSecondsToSettle) {
  const Epoch by_clock(now_seconds - std::min(now_seconds, wait_seconds + 1));
  return std::max(complete_to.value_or(Epoch()), by_clock);
}

}  // namespace carillon
