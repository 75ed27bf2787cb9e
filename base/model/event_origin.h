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
  // When an input is loaded again, some of its events may be stored already. `run` identifies the
  // stretch of consecutive, not yet stored events that this event belongs to. Events of different
  // stretches never share a chunk, because the events between them are already stored.
  std::uint64_t run = 0;
};

// Derives the number in a chunk's key from its `lines` and from `first`, the origin of its first
// line. The number has 32 bits of that line's position in the input, so that a second is read in
// input order, and 31 bits of a hash of the input's name, the position, and the lines. Writers that
// do not derive their numbers put their writer id in the upper 32 bits, and 0 there means "no id",
// so these bits are never 0.
std::uint64_t ChunkNumberOf(const EventOrigin& first, ByteSpan lines);

// Returns the chunk number to use after the chunk with `number` was removed, because a removed
// number is never reused. The result depends only on `number`, so all writers choose the same one.
std::uint64_t NextChunkNumber(std::uint64_t number);
// Whether a chunk with `number` was loaded from `lines` at the origin `first`, or is a later
// replacement of that chunk. That is, `number` is ChunkNumberOf(first, lines), or results from
// applying NextChunkNumber to that up to kMaxNextNumbers times.
bool IsChunkNumberOf(std::uint64_t number, const EventOrigin& first, ByteSpan lines);
inline constexpr int kMaxNextNumbers = 100;

// Whether `chunk` has a key under which the remaining events of `removed` are stored, after one or
// more deletions of single events.
bool IsRemainderOf(const ChunkKey& chunk, const ChunkKey& removed);

// The number in the key of a chunk that was loaded from a file encodes, in its upper bits, the
// position of the chunk's first event in that file. PlaceInNumber computes the value of those bits
// from the position (`record`); PlaceOfNumber extracts the value from a chunk number.
std::uint64_t PlaceInNumber(std::uint64_t record);
std::uint64_t PlaceOfNumber(std::uint64_t number);

}  // namespace carillon
