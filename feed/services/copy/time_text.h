#pragma once

#include <algorithm>
#include <string>

#include <fmt/chrono.h>

#include "base/ids.h"

namespace carillon {

// Formats a time for messages, as in "2026-12-26T04:15:00Z".
inline std::string TimeText(std::uint64_t seconds) {
  const auto time = static_cast<std::time_t>(std::min(seconds, kMaxEpoch));
  return fmt::format("{:%Y-%m-%dT%H:%M:%SZ}", fmt::gmtime(time));
}

}  // namespace carillon
