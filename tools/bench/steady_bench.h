#pragma once

#include "base/model/chunk_info.h"

// `carillon bench steady`: constant writes, reads, and queries, while old data expires.
namespace carillon {

inline constexpr char kSteadyBucket[] = "steady";
inline constexpr std::uint64_t kSteadySubtypes = 10;  // of each type

// The commit of one second of the workload, without a seal: 20 types with 10 subtypes each. Each
// chunk is a copy of `like` with a key of its own.
Commit SteadySecond(Epoch epoch, const ChunkInfo& like);

}  // namespace carillon
