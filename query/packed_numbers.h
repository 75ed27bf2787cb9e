#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/status.h"

// Many integers as few bytes: each takes as many bytes as the greatest of them needs. First stand
// the lowest bytes of all, then the second ones, and so on, all in one zstd frame: bytes of one
// place are alike (docs/FORMATS.md, "Column file"). Pure. Threads: any, at once.
namespace carillon {

// Requires: 8 bytes each are at most kMaxRawChunkBytes (base/chunk/chunk_codec.h).
Bytes PackNumbers(std::span<const std::uint64_t> numbers);
Bytes PackNumbers(std::span<const std::uint32_t> numbers);

// DATA_LOSS: not `count` numbers that fit into T.
template <typename T>
StatusOr<std::vector<T>> UnpackNumbers(ByteSpan packed, std::size_t count);
extern template StatusOr<std::vector<std::uint32_t>> UnpackNumbers(ByteSpan, std::size_t);
extern template StatusOr<std::vector<std::uint64_t>> UnpackNumbers(ByteSpan, std::size_t);

}  // namespace carillon
