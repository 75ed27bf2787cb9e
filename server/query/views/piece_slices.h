#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "base/chunk/basic_bucket_store.h"
#include "base/chunk/chunk_writes.h"

// The result of a view's hour or day may be larger than a chunk. Its bytes are then cut into
// *slices*, which one commit lists. Their keys differ only in the type: "hour-2-3-HASH" is the
// second of three slices of the bytes with that hash. So any key names all others, and slices of
// two results never mix. Threads: any.
namespace carillon {

// The chunks for `groups`. A result that fits into one chunk keeps `key`.
std::vector<ChunkToWrite> CutIntoSlices(const ChunkKey& key, ByteSpan groups,
                                        std::size_t max_chunk_bytes);

// The keys of all slices of the result to which `key` belongs, in their order.
std::vector<ChunkKey> SlicesOf(const ChunkKey& key);

// Returns the whole result whose first slice has `key` and `value`, and reads its other slices.
// NOT_FOUND: the result was replaced meanwhile. DATA_LOSS: a slice is lost or damaged.
StatusOr<Bytes> JoinSlices(BasicBucketStore* store, const std::string& bucket, const ChunkKey& key,
                           ByteSpan value);

}  // namespace carillon
