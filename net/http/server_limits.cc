#include "net/http/server_limits.h"

#include <algorithm>

namespace carillon {

Duration IdlePatience(const ServerLimits& limits, std::size_t connections) {
  const std::size_t easy = limits.max_connections * 3 / 4;
  if (connections <= easy) return limits.idle_timeout;
  const Duration least = std::min(limits.idle_timeout, limits.least_idle_timeout);
  const std::size_t free = limits.max_connections - std::min(limits.max_connections, connections);
  const auto scarce = static_cast<std::int64_t>(limits.max_connections - easy);
  return least + (limits.idle_timeout - least) / scarce * static_cast<std::int64_t>(free);
}

Status AllConnectionsUsed(std::size_t max_connections) {
  return Unavailable("clients use all {} connections: raise max_connections", max_connections);
}

Status OutOfDescriptors() {
  return Unavailable("out of file descriptors: raise the limit (ulimit -n, LimitNOFILE)");
}

}  // namespace carillon
