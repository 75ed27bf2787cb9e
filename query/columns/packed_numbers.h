#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/status.h"

// Compresses arrays of integers. The numbers or their differences are bit-packed, or compressed
// byte by byte if that saves enough to pay for the slower decoding (docs/FORMATS.md, "Column
// file"). Pure. Threads: any, at once.
namespace carillon {

// Compresses `numbers`. Requires: there are at most kMaxRawChunkBytes (base/chunk/chunk_codec.h) of
// them.
Bytes PackNumbers(std::span<const std::uint64_t> numbers);
Bytes PackNumbers(std::span<const std::uint32_t> numbers);

// Decodes the output of PackNumbers. DATA_LOSS: `packed` does not hold `count` numbers that fit
// into T.
template <typename T>
StatusOr<std::vector<T>> UnpackNumbers(ByteSpan packed, std::size_t count);
extern template StatusOr<std::vector<std::uint32_t>> UnpackNumbers(ByteSpan, std::size_t);
extern template StatusOr<std::vector<std::uint64_t>> UnpackNumbers(ByteSpan, std::size_t);

}  // namespace carillon
