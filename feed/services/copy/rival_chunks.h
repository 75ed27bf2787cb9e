#pragma once

#include <map>
#include <vector>

#include "feed/services/copy/side.h"

// Two clusters can store different events under one key, as when two loggers use the same chunk
// number after a failover. Such chunks are *rivals*. Each cluster keeps its own under the key, and
// gets the other under RivalKeyOf. Otherwise a copied removal of the key would delete the target's
// own events, of which no other copy exists.
namespace carillon {

// The key under which the other cluster stores the chunk that has `key` and `value_crc` here.
ChunkKey RivalKeyOf(ChunkKey key, std::uint32_t value_crc);

// For each key that AlignRivals has changed, the key in the source.
using SourceKeys = std::map<ChunkKey, ChunkKey>;
// `chunk` under its key in the source.
ChunkInfo InSource(ChunkInfo chunk, const SourceKeys& keys);

// Rewrites the listing `source`, so that a key means the same chunk in it as in `target`:
//
// * A rival, its successors, and their removals get their keys in the target. A copy of one of the
//   target's own chunks gets that chunk's key back.
// * A chunk that has the target's events in another compression gets the target's size and CRC.
// * If a chunk differs, and was deleted or cannot be read on one side, nobody can tell which of the
//   two it is. It is left out with its successors and removals, and its key is returned.
//
// Adds the changed keys to `keys`. It reads both chunks if their entries do not decide. Errors:
// those of the sides.
StatusOr<std::vector<ChunkKey>> AlignRivals(CopySide* source_side, SideSecond* source,
                                            CopySide* target_side, const SideSecond& target,
                                            SourceKeys* keys);

// The events of a chunk. nullopt: it is gone, or cannot be decoded. Errors: those of the side.
StatusOr<std::optional<Bytes>> ReadEventLines(CopySide* side, const ChunkInfo& chunk);

}  // namespace carillon
