#pragma once

#include "base/model/chunk_info.h"

// `carillon bench steady`: constant writes, reads, and queries, while old data expires.
namespace carillon {

inline constexpr char kSteadyBucket[] = "steady";
inline constexpr std::uint64_t kSteadySubtypes = 10;  // of each type

// Builds the commit for one second of `carillon bench steady`, without a seal. It lists 200 chunks:
// 20 types with 10 subtypes each. Each entry is a copy of `like` with a key of its own.
Commit SteadySecond(Epoch epoch, const ChunkInfo& like);

}  // namespace carillon
