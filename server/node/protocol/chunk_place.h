#pragma once

#include <cstdint>

#include "base/ids.h"
#include "base/model/chunk_key.h"

// Which chunk is meant, and what an index says of it: words that requests, effects, and messages
// between nodes share.
namespace carillon {

struct ChunkPlace {
  PartitionId partition;
  ChunkKey key;
};
struct ChunkFound {
  std::uint32_t value_bytes = 0;
  std::uint32_t value_crc = 0;
};

}  // namespace carillon
