#pragma once

#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/time/clock.h"

// The CPU, memory, and disk usage of this process.
namespace carillon {

// Measures the rate of a counter. Threads: any.
class GrowthRate {
 public:
  // Takes the counter's current value `total`, and returns its increase per second since an earlier
  // call, 4 to 60 s ago. nullopt: there was no such call.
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

// The CPU time on all cores since the process started.
double CpuSecondsUsed();
// The resident memory of this process; 0: not known.
std::uint64_t ResidentBytes();

struct FileSystemsSpace {
  std::uint64_t free_bytes = 0;  // available to this process
  std::uint64_t bytes = 0;
};
// The space of the file systems that hold `directories`, each counted once.
FileSystemsSpace SpaceUnder(const std::vector<std::string>& directories);

}  // namespace carillon
