#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "base/model/chunk_info.h"

namespace carillon {

// Extends `digest`, the digest of the seconds before `second`, by that second. The result changes
// with the order of the seconds and with each revision. Stored keys of views contain it.
std::uint64_t DigestWith(std::uint64_t digest, const Second& second);

// A digest of what a list shows of a second; never 0. Unlike the revision, it does not count a
// removed chunk's own line. So it is also the same in a copy that got only the chunk's removal.
std::uint64_t DigestOfListed(const std::vector<ChunkInfo>& chunks,
                             std::span<const ChunkKey> removed);

}  // namespace carillon
