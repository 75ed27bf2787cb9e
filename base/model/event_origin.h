#pragma once

#include <cstdint>

#include "base/bytes.h"
#include "base/model/chunk_key.h"

// Events that can be read again, from a file say, are stored once however often they are loaded:
// their chunks have numbers that follow from where their lines stand and what they say.
namespace carillon {

// Where an event was read from.
struct EventOrigin {
  std::uint64_t source = 0;  // Hash64 of what names the input; 0: it cannot be read again
  std::uint64_t record = 0;  // the event's place in it, from 0
  // Events of different runs share no chunk: others that lie between them were stored before.
  std::uint64_t run = 0;
};

// The number of a chunk that holds `lines`, of which `first` is the first: 32 bits of the place,
// so that a second is read in the order of the input, and 31 of a hash of the source, the place,
// and the lines. Never 0 in its upper half: no writer's number is missing.
std::uint64_t ChunkNumberOf(const EventOrigin& first, ByteSpan lines);

// A number is not used again when its chunk was removed: the same lines get the next one.
std::uint64_t NextChunkNumber(std::uint64_t number);
// Whether lines have this number, or one of the kMaxNextNumbers after it.
bool IsChunkNumberOf(std::uint64_t number, const EventOrigin& first, ByteSpan lines);
inline constexpr int kMaxNextNumbers = 100;

// Whether `chunk` has a key under which the remaining events of `removed` are stored, after one or
// more deletions of single events.
bool IsRemainderOf(const ChunkKey& chunk, const ChunkKey& removed);

// What such a number says of the place of its first event: of `record`, and of `number`.
std::uint64_t PlaceInNumber(std::uint64_t record);
std::uint64_t PlaceOfNumber(std::uint64_t number);

}  // namespace carillon
