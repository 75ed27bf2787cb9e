#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "base/model/chunk_info.h"

namespace carillon {

// Returns the running hash `digest` of a sequence of seconds, extended by `second`. The result
// depends on the order of the seconds and on the revision of each. Materialized views include this
// hash in the keys of their stored results.
std::uint64_t DigestWith(std::uint64_t digest, const Second& second);

// A hash of a second's listed chunks and removals; never 0. Unlike the revision, it ignores the
// original manifest entry of a removed chunk. So it is the same in a replicated bucket that
// received only the removal, and never the chunk.
std::uint64_t DigestOfListed(const std::vector<ChunkInfo>& chunks,
                             std::span<const ChunkKey> removed);

}  // namespace carillon
