#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/model/chunk_info.h"
#include "base/status.h"

// `carillon bench steady`: the workload that Carillon is made for, on an old store that expires.
namespace carillon {

inline constexpr char kSteadyBucket[] = "steady";
inline constexpr std::uint64_t kSteadyChunksPerSecond = 200;

struct SteadyOptions {
  std::uint64_t nodes = 3;  // 1 to 3: each has all data
  bool tls = false;
  std::uint64_t seconds = 60;
  std::uint64_t bytes_per_second = 25'000'000;  // of the logger
  std::uint64_t readers = 6;
  std::uint64_t chunks = 2'160'000;  // of the history
  std::uint64_t expire_every_seconds = 10;
  std::uint64_t segment_bytes = std::uint64_t{64} << 20;  // of those that expire
  std::string directory = "/var/tmp";
};

struct SteadyFigure {
  std::string key;   // in JSON
  std::string text;  // in the table
  double value = 0;
  int decimals = 0;
};

// Starts nodes of its own, and removes their data in the end. Calls that fail under the load are
// figures, not errors. RESOURCE_EXHAUSTED: the disk has too little space for the run.
StatusOr<std::vector<SteadyFigure>> RunSteadyBench(
    const SteadyOptions& options, const std::function<void(std::string_view)>& progress);

// One second of the workload, without a seal: 20 types with 10 subtypes each. All of its chunks are
// as `like` says, but for the key.
Commit SteadySecond(Epoch epoch, const ChunkInfo& like);

}  // namespace carillon
