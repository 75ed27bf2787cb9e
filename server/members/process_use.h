#pragma once

#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/time/clock.h"

// What this process takes of its machine.
namespace carillon {

// How fast a number grows that only grows. Threads: any.
class GrowthRate {
 public:
  // A second, since an earlier call, 4 to 60 s ago. nullopt: there was none.
  std::optional<double> PerSecond(double total, Instant now);

 private:
  struct Reading {
    Instant at;
    double total = 0;
  };
  std::mutex mutex_;
  std::optional<Reading> before_;
  std::optional<Reading> last_;
};

// On all cores, since the start.
double CpuSecondsUsed();
// Of this process in memory; 0: not known.
std::uint64_t ResidentBytes();

struct FileSystemsSpace {
  std::uint64_t free_bytes = 0;  // to this process
  std::uint64_t bytes = 0;
};
// Of the file systems under `directories`, each counted once.
FileSystemsSpace SpaceUnder(const std::vector<std::string>& directories);

}  // namespace carillon
