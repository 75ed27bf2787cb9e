#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/status.h"

// The one grammar of durations in flags, configuration keys, and routes. Pure.
//
// A duration is a sum of terms: "90s", "1h30m", "1.5d", "1w 2d", "30 d". The units are ms, s, m, h,
// d, and w. A number without a unit must stand alone, and its unit is that of the flag or key.
namespace carillon {

// Far longer than the time from 1970 to any epoch, and small enough that sums do not overflow.
inline constexpr std::chrono::microseconds kLongestDuration = std::chrono::microseconds::max() / 4;

// Parses a duration such as "1h30m". A bare number counts `plain_unit`s; pass zero to require a
// unit. The result is capped at kLongestDuration. nullopt: `text` is not a duration.
std::optional<std::chrono::microseconds> ParseDuration(std::string_view text,
                                                       std::chrono::microseconds plain_unit);

// For a setting that counts `unit`s: "2m" is 120 if `unit` is a second, and so is "120".
// INVALID_ARGUMENT: `text` is not a duration, or not a whole number of units.
StatusOr<std::uint64_t> ParseDurationIn(std::string_view text, std::chrono::microseconds unit);

// The time unit with which the name of a setting ends: one second for "idle_seconds". nullopt: the
// name does not end with a unit.
std::optional<std::chrono::microseconds> TimeUnitOfKey(std::string_view name);

}  // namespace carillon
