#include "server/descriptor_plan.h"

#include <algorithm>
#include <cstdint>

#include "base/process/log.h"
#include "base/process/process_tuning.h"
#include "server/api/acceptor.h"

namespace carillon {

// Connections, files of segments and of the index, and some for all else.
void PlanDescriptors(const ServerConfig& config, ServerCoreOptions* core) {
  constexpr std::uint64_t kOthers = 128;
  constexpr std::uint64_t kMaxSpareFiles = 16'384;  // of a disk
  const std::uint64_t disks = config.data.size();
  const auto index_files = static_cast<std::uint64_t>(core->index.max_open_files);
  const std::uint64_t needed = 2 * config.max_connections + Acceptor::kMaxUndecided +
                               disks * (core->store.max_open_segments + index_files) + kOthers;
  const std::uint64_t allowed = RaiseDescriptorLimit();
  if (allowed >= needed) {
    const std::uint64_t spare = std::min((allowed - needed) / 2 / disks, kMaxSpareFiles);
    core->index.max_open_files += static_cast<int>(spare);
    return;
  }
  LogWarning(
      "the limit on open files is {}, but the node may need {}: raise the limit (ulimit -n, "
      "LimitNOFILE), or lower max_connections",
      allowed, needed);
}

}  // namespace carillon
