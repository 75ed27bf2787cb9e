#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "feed/services/copy/rival_chunks.h"
#include "feed/services/copy/side.h"

// Two clusters can delete from the same chunk independently: after a failover, or after one of them
// was restored. Each stores the surviving events (the remainder) under the next key of the same
// sequence, the chunk's chain (NextChunkNumber), so equal keys hold different events. A copy must
// not replace the target's version by one that has events which the target has deleted.
namespace carillon {

// A chunk of the source that the target lacks, and that is a later version of a chunk which the
// target has removed. Each deletion of single events makes such a version, under the next key.
struct Successor {
  std::size_t index = 0;  // of source.chunks
  // The target's current version of the chunk, with the events that its deletions have left. Points
  // into target.chunks. Null: the target has deleted the whole chunk.
  const ChunkInfo* kept = nullptr;
  // The source has had the target's version of the chunk, and has changed it since: by a deletion,
  // or by undoing one. False: the target may have made its version by itself.
  bool continues_target = false;
};

// Finds the source's chunks that the target lacks, and that are later versions of chunks which the
// target has removed. Pure. Cost: up to kMaxNextNumbers lookups for each such removed chunk.
std::vector<Successor> FindSuccessors(const SideSecond& source, const SideSecond& target);

// Returns a key for each chunk that the target has rewritten more often than the source. The
// target's deletions may have been different ones, so it may still have events that the source has
// deleted. Pure.
std::vector<ChunkKey> OvertakenRemainders(const SideSecond& source, const SideSecond& target);

// Returns the keys of the source's rewritten chunks (Successor) that must not be copied, because
// they may bring back events which only the target has deleted.
//
// If the source's version of a chunk is not derived from the target's, it reads both and compares
// their events. Errors: those of the sides.
StatusOr<std::vector<ChunkKey>> FindDivergedRemainders(CopySide* source_side,
                                                       const SideSecond& source,
                                                       CopySide* target_side,
                                                       const SideSecond& target,
                                                       const SourceKeys& keys);

}  // namespace carillon
