#pragma once

#include <cstdint>

#include "base/ids.h"
#include "base/status.h"

// What is said of a write whose second is still to come by the clock of whoever was asked. One of
// two clocks is wrong, nobody knows which, and it passes by itself.
//
// Pure; threads: any.
namespace carillon {

// A clock that is set wrongly is off by less; further ahead is no time at all.
inline constexpr std::uint64_t kMaxClockErrorSeconds = 86'400;

// The refusal of an epoch that is `ahead` seconds ahead where `at_most` are allowed. UNAVAILABLE,
// with the time until it passes: another node may take the write at once. OUT_OF_RANGE when it is
// more than kMaxClockErrorSeconds beyond what is allowed.
Status EpochIsAhead(Epoch epoch, std::uint64_t ahead, std::uint64_t at_most);

// Whether a refusal says so, also one of a node of an older version, whose code is OUT_OF_RANGE.
bool SaysEpochIsAhead(const Status& status);

}  // namespace carillon
