#pragma once

#include <cstdint>
#include <set>

#include "base/coding.h"
#include "base/hash.h"
#include "base/model/chunk_info.h"
#include "base/model/event_origin.h"

// Deleting some events of a chunk stores the others under a key that is derived from the chunk's. A
// chunk that brings deleted events back (RestoreChunk) gets the same kind of key. A *restore mark*
// tells the two apart: a removal entry in the manifest for a key that no chunk has (RestoreMarkOf),
// committed with the restoring chunk or before it. Like any removal, the mark appears in listings,
// replications, and backups, and outlives the chunk.
namespace carillon {

inline ChunkKey RestoreMarkOf(ChunkKey chunk) {
  constexpr int kHashBits = 31;
  Bytes parts = "restored";
  PutFixed(&parts, chunk.number);
  chunk.number = chunk.number >> kHashBits << kHashBits | Hash64(parts) >> (64 - kHashBits);
  return chunk;
}

// Whether `chunk` replaces `earlier`, directly or through a chain of replacements, and one of these
// replacements brought deleted events back. `chunk` may then have events that `earlier` lacks.
// `removed`: the removed keys in the manifest of the two chunks' second.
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
