#pragma once

#include <cstdint>

#include "base/ingest/body_unpacker.h"
#include "server/ingest/event_cutter.h"

// A *blob* is a logger's NDJSON of one second, which one request stores and commits under the
// logger's own key. Pure. Threads: any.
namespace carillon {

// The compression that the first bytes of `body` show: zstd, gzip, or none.
ContentCoding CodingOfBlob(ByteSpan body);

// Checks and counts the events of `ndjson`, and compresses them into one chunk. Blank lines, a byte
// order mark, and the space around an event are left out. Without events there is no chunk.
// INVALID_ARGUMENT names the first line that is no JSON object. OUT_OF_RANGE: the chunk is too
// large.
StatusOr<CutBody> ChunkOfBlob(const ChunkKey& key, ByteSpan ndjson, std::uint32_t max_chunk_bytes);

}  // namespace carillon
