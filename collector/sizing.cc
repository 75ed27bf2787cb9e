#include "collector/sizing.h"

#include <algorithm>

#include "base/text/units.h"

namespace carillon {

CollectorSizing SizeCollector(const CollectorConfig& config, const CollectorResources& resources) {
  // A thread unpacks and decodes a request before that memory is counted, and its heap keeps what
  // it has freed.
  constexpr std::uint64_t kBytesPerThread = std::uint64_t{256} << 20;
  constexpr std::uint64_t kMaxDefaultThreads = 16;
  constexpr std::uint64_t kMaxWaitingBytes = std::uint64_t{256} << 20;
  const std::uint64_t fitting =
      std::clamp<std::uint64_t>(resources.memory_bytes / kBytesPerThread, 1, kMaxDefaultThreads);
  // The largest request needs room for its body, both as sent and unpacked, and for its events.
  const std::uint64_t largest = 2 * ((config.max_body_kib << 10) + (config.max_unpacked_mib << 20));
  return {.threads = config.threads > 0 ? config.threads : std::min(resources.cores, fitting),
          .request_bytes = std::min(std::max(resources.memory_bytes / 4, largest),
                                    EdgeLimits().max_bodies_bytes),
          .waiting_bytes = std::min(resources.memory_bytes / 4, kMaxWaitingBytes)};
}

EdgeLimits LimitsOf(const CollectorConfig& config, const CollectorSizing& sizing) {
  EdgeLimits limits;
  limits.max_bodies_bytes = sizing.request_bytes;
  limits.max_connections = config.max_connections;
  limits.idle_timeout = std::chrono::seconds(config.idle_seconds);
  limits.max_body_bytes = config.max_body_kib * 1024;
  limits.max_unpacked_bytes = config.max_unpacked_mib * kMiB;
  limits.max_unpack_ratio = config.max_unpack_ratio;
  return limits;
}

}  // namespace carillon
