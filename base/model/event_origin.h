#pragma once

#include <cstdint>

#include "base/bytes.h"
#include "base/model/chunk_key.h"

// Events from an input that can be read again, such as a file, are stored once however often they
// are loaded: a chunk's number is derived from the position and the content of its lines.
namespace carillon {

// Where an event was read from.
struct EventOrigin {
  std::uint64_t source = 0;  // Hash64 of the input's name; 0: it cannot be read again
  std::uint64_t record = 0;  // the event's position in the input, from 0
  // Numbers a stretch of consecutive input events that are not stored yet. Events of different
  // stretches never share a chunk, because the events between them are already stored.
  std::uint64_t run = 0;
};

// Derives the number in a chunk's key from its `lines` and from `first`, the origin of its first
// line. The number has 32 bits of that line's position in the input, so that a second is read in
// input order, and 31 bits of a hash of the source, the position, and the lines. The upper half,
// where other writers put their id, is never 0, which would mean that the id is missing.
std::uint64_t ChunkNumberOf(const EventOrigin& first, ByteSpan lines);

// Returns the chunk number to use after the chunk with `number` was removed, because a removed
// number is never reused. The result depends only on `number`, so all writers choose the same one.
std::uint64_t NextChunkNumber(std::uint64_t number);
// Whether `number` is ChunkNumberOf(first, lines), or results from applying NextChunkNumber to that
// up to kMaxNextNumbers times.
bool IsChunkNumberOf(std::uint64_t number, const EventOrigin& first, ByteSpan lines);
inline constexpr int kMaxNextNumbers = 100;

// Whether `chunk` has a key under which the remaining events of `removed` are stored, after one or
// more deletions of single events.
bool IsRemainderOf(const ChunkKey& chunk, const ChunkKey& removed);

// A loaded chunk's number encodes the position of its first event in the input. PlaceInNumber
// computes that part from the position (`record`); PlaceOfNumber extracts it from a chunk number.
std::uint64_t PlaceInNumber(std::uint64_t record);
std::uint64_t PlaceOfNumber(std::uint64_t number);

}  // namespace carillon
