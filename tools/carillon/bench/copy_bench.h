#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/status.h"

// `carillon bench copy`: what the copier moves, against a range read of the same chunks.
namespace carillon {

struct CopyBenchOptions {
  std::uint64_t bytes = 1'000'000'000;  // of all values
  std::uint64_t chunk_bytes = 100'000;
  std::uint64_t hours = 192;  // of the larger idle pass; the smaller one has a tenth
  std::string directory = "/var/tmp";
  // Before each move; see memory_touch.h.
  bool drop_caches = false;
  std::uint64_t touch_gb = 0;
};

// One way of moving all values.
struct CopyBenchMove {
  std::string name;
  double mb_per_second = 0;
  double of_range_read = 0;
  double cpu_seconds_per_gb = 0;  // of this process and the nodes
  double peak_mb = 0;             // resident in this process, during the move
  double link_per_value = 0;      // TCP payload to and from the source, per byte of the values
};

// A pass that finds nothing to do.
struct CopyBenchIdlePass {
  std::string name;
  std::uint64_t hours = 0;
  std::uint64_t compared_hours = 0;
  std::uint64_t link_bytes = 0;
  double cpu_ms = 0;  // of this process and the nodes
};

struct CopyBenchResult {
  std::vector<CopyBenchMove> moves;  // the first is a bare program that writes and syncs a file
  std::vector<CopyBenchIdlePass> idle_passes;
};

// Starts clusters of one node each, and removes their data in the end.
StatusOr<CopyBenchResult> RunCopyBench(const CopyBenchOptions& options);

}  // namespace carillon
