#include "base/process/memory_limit.h"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <vector>

#include <absl/strings/str_split.h>

namespace carillon {
namespace {

// Lowers `least` to the number in each file `name` from the directory `group` up to `mount`. A
// container often sees its own cgroup at the mount point, and no directory `group`.
void LowerToLimits(const std::filesystem::path& mount, std::filesystem::path group,
                   const char* name, std::optional<std::uint64_t>* least) {
  for (group = group.relative_path();; group = group.parent_path()) {
    std::uint64_t limit = 0;  // "max" is no number
    if (std::ifstream(mount / group / name) >> limit) {
      *least = std::min(least->value_or(limit), limit);
    }
    if (group.empty()) return;
  }
}

}  // namespace

std::optional<std::uint64_t> CgroupMemoryLimit(const std::string& membership,
                                               const std::string& root) {
  std::optional<std::uint64_t> least;
  std::ifstream file(membership);
  for (std::string line; std::getline(file, line);) {
    // "ID:CONTROLLERS:PATH"; version 2 names no controllers.
    const std::vector<std::string> fields = absl::StrSplit(line, absl::MaxSplits(':', 2));
    if (fields.size() != 3) continue;
    if (fields[1].empty()) {
      LowerToLimits(root, fields[2], "memory.max", &least);
      LowerToLimits(root, fields[2], "memory.high", &least);
    } else if (fields[1] == "memory") {
      LowerToLimits(root + "/memory", fields[2], "memory.limit_in_bytes", &least);
    }
  }
  return least;
}

std::uint64_t UsableMemory() {
  const auto machine = static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES)) *
                       static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  return std::min(machine,
                  CgroupMemoryLimit("/proc/self/cgroup", "/sys/fs/cgroup").value_or(machine));
}

}  // namespace carillon
