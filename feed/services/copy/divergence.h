#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "feed/services/copy/side.h"

// Two clusters can delete from the same chunk independently: after a failover, or after one of them
// was restored. Each stores the surviving events (the remainder) under the next key of the same
// sequence, the chunk's chain (NextChunkNumber), so equal keys hold different events. A copy must
// not replace the target's version by one that has events which the target has deleted.
namespace carillon {

// A chunk of the source that the target lacks, on a chain of which the target has removed an
// earlier key.
struct Successor {
  std::size_t index = 0;  // of source.chunks
  // The target's remainder on that chain, in target.chunks. Null: it has deleted the whole chunk.
  const ChunkInfo* kept = nullptr;
  // The source has had the target's version of the chunk, and has changed it since: by a deletion,
  // or by undoing one. False: the target may have made its version by itself.
  bool continues_target = false;
};

// Pure. Cost: up to kMaxNextNumbers lookups for each chunk that the target has removed.
std::vector<Successor> FindSuccessors(const SideSecond& source, const SideSecond& target);

// Returns a key for each chunk that the target has rewritten more often than the source. The
// target's deletions may have been different ones, so it may still have events that the source has
// deleted. Pure.
std::vector<ChunkKey> OvertakenRemainders(const SideSecond& source, const SideSecond& target);

// The successors that may bring back events which only the target has deleted.
//
// Reads both values if a successor does not continue the target's remainder. Errors: those of the
// sides.
StatusOr<std::vector<ChunkKey>> FindDivergedRemainders(CopySide* source_side,
                                                       const SideSecond& source,
                                                       CopySide* target_side,
                                                       const SideSecond& target);

}  // namespace carillon
