#pragma once

#include <cstdint>
#include <set>

#include "base/coding.h"
#include "base/hash.h"
#include "base/model/chunk_info.h"
#include "base/model/event_origin.h"

// A chunk that brings back deleted events has the key that a remainder would have. Its *restore
// mark* tells the two apart: the removal of a key that no chunk has, committed with the chunk or
// before it. Like any removal, the mark is listed, copied, and saved, and outlives the chunk.
namespace carillon {

inline ChunkKey RestoreMarkOf(ChunkKey chunk) {
  constexpr int kHashBits = 31;
  Bytes parts = "restored";
  PutFixed(&parts, chunk.number);
  chunk.number = chunk.number >> kHashBits << kHashBits | Hash64(parts) >> (64 - kHashBits);
  return chunk;
}

// Whether `chunk` is a successor of `earlier` that may have events which `earlier` lacks. It may
// still have them after further deletions. `removed`: the removals of their second.
inline bool IsRestoredSince(const ChunkKey& chunk, const ChunkKey& earlier,
                            const std::set<ChunkKey>& removed) {
  if (!IsRemainderOf(chunk, earlier)) return false;
  for (ChunkKey key = earlier; key.number != chunk.number;) {
    key.number = NextChunkNumber(key.number);
    if (removed.contains(RestoreMarkOf(key))) return true;
  }
  return false;
}

}  // namespace carillon
