#pragma once

#include <cstddef>
#include <cstdint>

#include "collector/config.h"
#include "collector/edge/edge_host.h"

namespace carillon {

// The cores and memory available to the process (base/process/resource_limits.h).
struct CollectorResources {
  std::size_t cores = 1;
  std::uint64_t memory_bytes = 0;
};

struct CollectorSizing {
  std::size_t threads = 1;          // that serve HTTP
  std::size_t request_bytes = 0;    // of all requests in progress on one port
  std::uint64_t waiting_bytes = 0;  // of accepted requests that wait to be packed
};

// Sizes a collector so that it fits its memory, however many cores it sees. Pure.
CollectorSizing SizeCollector(const CollectorConfig& config, const CollectorResources& resources);

// The limits of each port.
EdgeLimits LimitsOf(const CollectorConfig& config, const CollectorSizing& sizing);

}  // namespace carillon
