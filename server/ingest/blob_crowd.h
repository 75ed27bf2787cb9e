#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <unordered_set>

#include "base/time/clock.h"

namespace carillon {

// Decides which blobs wait for the next batch (StepBatches). A small blob costs far less when it
// shares its messages and syncs with others, but a wait must slow no logger down. So a blob waits
// only if all of these hold:
//
// * It is small.
// * Its logger has sent no other blob lately, and so has no next blob that waits for this one.
// * Many loggers have sent blobs lately, and one has done so within the last kMaxWait.
//
// Pure. One caller at a time. Memory: the loggers of two periods.
class BlobCrowd {
 public:
  static constexpr Duration kMaxWait = std::chrono::milliseconds(50);
  static constexpr std::size_t kMaxBodyBytes = std::size_t{16} << 10;
  // Two periods are less than the second between two blobs of a logger that keeps up.
  static constexpr Duration kPeriod = std::chrono::milliseconds(400);
  static constexpr std::size_t kMinLoggers = 20;  // in the previous period

  // Call it for each blob. `logger` is a hash; loggers that share one count as one.
  bool ShouldWait(std::uint64_t logger, std::size_t body_bytes, Instant now);

 private:
  Instant period_end_;
  std::unordered_set<std::uint64_t> current_;
  std::unordered_set<std::uint64_t> previous_;
  Instant last_at_;  // of the last blob that met the first two conditions
};

}  // namespace carillon
