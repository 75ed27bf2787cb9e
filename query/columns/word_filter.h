#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "base/bytes.h"

// A split-block Bloom filter over words, which are the values in a column's dictionary. A filter
// block has 32 bytes, and a word sets one bit in each of the eight u32 of one block. Pure. Threads:
// any, at once.
namespace carillon {

inline constexpr std::size_t kFilterBlockBytes = 32;

// Appends to `out` a Bloom filter of `blocks` 32-byte blocks, at least 1 unless `hashes` is empty.
// `hashes` has a 64-bit hash of each dictionary entry. The false positive rate is 1 in 30 with 8
// bits per entry, 1 in 200 with 12, and 1 in 1,000 with 16.
void AppendWordFilter(std::span<const std::uint64_t> hashes, std::size_t blocks, Bytes* out);

// Tests a Bloom filter for the dictionary entry with this hash. False: the entry is certainly
// absent. Requires: `filter` is from AppendWordFilter.
bool MayHaveWord(ByteSpan filter, std::uint64_t hash);

}  // namespace carillon
