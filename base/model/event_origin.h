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

// The number of a chunk that holds `lines`; `first` is the origin of the first line. It has 32 bits
// of the position, so that a second is read in the order of the input, and 31 bits of a hash of the
// source, the position, and the lines. The upper half is never 0, which would mean that a writer's
// number is missing.
std::uint64_t ChunkNumberOf(const EventOrigin& first, ByteSpan lines);

// The number of a removed chunk is never reused. The same lines then get the number returned here.
std::uint64_t NextChunkNumber(std::uint64_t number);
// Whether `number` is ChunkNumberOf(first, lines), or one of the kMaxNextNumbers after that.
bool IsChunkNumberOf(std::uint64_t number, const EventOrigin& first, ByteSpan lines);
inline constexpr int kMaxNextNumbers = 100;

// Whether `chunk` has a key under which the remaining events of `removed` are stored, after one or
// more deletions of single events.
bool IsRemainderOf(const ChunkKey& chunk, const ChunkKey& removed);

// The position part of a chunk number: computed from the first event's `record`, or extracted from
// `number`.
std::uint64_t PlaceInNumber(std::uint64_t record);
std::uint64_t PlaceOfNumber(std::uint64_t number);

}  // namespace carillon
