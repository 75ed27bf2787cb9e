#pragma once

#include <vector>

#include "feed/copy/side.h"

// Two clusters can delete from the same chunk independently: after a failover, or after one of them
// was restored. Their remainders then share a chain of keys, but not their events. A list does not
// have the CRC of a removed chunk, so only the events can tell.
namespace carillon {

// The source's remainders that the target has rewritten further. The target may have got there by
// other deletions, and then it keeps events that the source has deleted.
std::vector<ChunkKey> OvertakenRemainders(const SideSecond& source, const SideSecond& target);

// The source's remainders that would replace a remainder of the target, and cannot have been made
// from it: each has an event that the other lacks. Copying one would undo the target's deletion.
// One that only has more is taken for `restore --as-of`.
//
// Reads both values of each such pair. Errors: those of the sides.
StatusOr<std::vector<ChunkKey>> FindDivergedRemainders(CopySide* source_side,
                                                       const SideSecond& source,
                                                       CopySide* target_side,
                                                       const SideSecond& target);

}  // namespace carillon
