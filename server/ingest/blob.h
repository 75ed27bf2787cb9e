#pragma once

#include <cstdint>
#include <optional>

#include "base/ingest/body_unpacker.h"
#include "base/ingest/json_document.h"
#include "server/ingest/event_cutter.h"

// A *blob* is a logger's NDJSON of one second, which one request stores and commits under the
// logger's own key. Pure. Threads: any.
namespace carillon {

// The compression that the first bytes of `body` show: zstd, gzip, or none.
ContentCoding CodingOfBlob(ByteSpan body);

// Whether a decoder needs at most 8 MiB for the zstd frame `frame`, which is the limit of HTTP
// clients (RFC 9659). Requires: `frame` has a complete frame header.
bool HasSmallWindow(ByteSpan frame);

// Decompresses `body` if every reader accepts it as a chunk's value: one zstd frame that states its
// size, with a small window. nullopt: the body needs a BodyUnpacker, or exceeds `limits`.
std::optional<Bytes> DecodeStorableFrame(ByteSpan body, const UnpackLimits& limits);

// Checks and counts the events of `ndjson`, and makes one chunk of them. Blank lines, byte order
// marks, and the space around an event are left out. If nothing is left out, the chunk's value is
// `frame`, from which DecodeStorableFrame made `ndjson`; it may be empty. Without events, the
// chunk has only its key.
//
// INVALID_ARGUMENT names the first line that is no JSON object. OUT_OF_RANGE: the chunk is too
// large. Other errors: those of `room`.
StatusOr<ChunkToWrite> ChunkOfBlob(const ChunkKey& key, ByteSpan ndjson, SharedBytes frame,
                                   std::uint32_t max_chunk_bytes, ParsingRoom room = nullptr);

}  // namespace carillon
