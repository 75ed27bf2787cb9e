#pragma once

#include <cstdint>

#include "base/status.h"
#include "tests/sim/cluster/cluster_shared.h"

// How the simulated removers and rival writers repeat a request.
namespace carillon {

inline constexpr std::uint64_t kMaxTries = 12;
inline constexpr std::uint64_t kRetryPause = 300 * kMillisecond;  // on average

inline bool IsWorthAnotherTry(const Status& status) {
  return status.code() == StatusCode::kUnavailable ||
         status.code() == StatusCode::kDeadlineExceeded ||
         status.code() == StatusCode::kResourceExhausted || status.code() == StatusCode::kAborted ||
         status.code() == StatusCode::kOutOfRange;
}

}  // namespace carillon
