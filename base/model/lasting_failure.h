#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/time/clock.h"

// What a FailureWatch (base/process/failure_watch.h) reports. Plain data.
namespace carillon {

enum class Traffic : std::uint8_t { kWrites, kReads, kConnections };

// The failures of one kind of traffic, while they last.
struct LastingFailure {
  Traffic traffic = Traffic::kWrites;
  std::vector<std::string> buckets = {};  // those that are known, sorted
  Duration length{};
  std::uint64_t failures = 0;
  std::uint64_t attempts = 0;  // failures included
  std::string error = {};      // of the last failure
};

}  // namespace carillon
