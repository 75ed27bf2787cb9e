#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "base/bytes.h"

// Tells which words a chunk surely does not have: a split-block Bloom filter, in blocks of 32 bytes
// with a bit for each word in each of their eight u32. Pure. Threads: any, at once.
namespace carillon {

inline constexpr std::size_t kFilterBlockBytes = 32;

// `hashes`: Hash64 of each word. Appends a filter of so many blocks, at least one if there is a
// word. Of the words that are not there it takes one in 30 for one that is with 8 bits a word, one
// in 200 with 12, and one in 1,000 with 16.
void AppendWordFilter(std::span<const std::uint64_t> hashes, std::size_t blocks, Bytes* out);

// False: no word of this hash is there. Requires: `filter` is what AppendWordFilter appended.
bool MayHaveWord(ByteSpan filter, std::uint64_t hash);

}  // namespace carillon
