#pragma once

#include <cstdint>
#include <vector>

#include "base/model/chunk_key.h"

namespace carillon {

// The chunks of a batch that a consumer has left out because they cannot be read.
struct SkippedChunks {
  std::uint64_t damaged = 0;        // all of them
  std::vector<ChunkKey> lost = {};  // those that no node has, for GroupMember::Finish
};

}  // namespace carillon
