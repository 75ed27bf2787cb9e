#include "base/model/event_origin.h"

#include <algorithm>

#include "base/coding.h"
#include "base/hash.h"

namespace carillon {
namespace {

constexpr int kHashBits = 31;
// Leaves the numbers of the first writers' numbers alone: 0 is none.
constexpr std::uint64_t kFirstPlace = 2;
constexpr std::uint64_t kLastPlace = (std::uint64_t{1} << 32) - 1;

}  // namespace

std::uint64_t PlaceInNumber(std::uint64_t record) {
  return std::min(record, kLastPlace - kFirstPlace) + kFirstPlace;
}

std::uint64_t PlaceOfNumber(std::uint64_t number) {
  return number >> kHashBits;
}

std::uint64_t NextChunkNumber(std::uint64_t number) {
  Bytes parts;
  PutFixed(&parts, number);
  return PlaceOfNumber(number) << kHashBits | Hash64(parts) >> (64 - kHashBits);
}

bool IsChunkNumberOf(std::uint64_t number, const EventOrigin& first, ByteSpan lines) {
  std::uint64_t of_lines = ChunkNumberOf(first, lines);
  if (PlaceOfNumber(number) != PlaceOfNumber(of_lines)) return false;
  for (int i = 0; i < kMaxNextNumbers && number != of_lines; ++i) {
    of_lines = NextChunkNumber(of_lines);
  }
  return number == of_lines;
}

std::uint64_t ChunkNumberOf(const EventOrigin& first, ByteSpan lines) {
  Bytes parts;
  PutFixed(&parts, first.source);
  PutFixed(&parts, first.record);
  PutFixed(&parts, Hash64(lines));
  return PlaceInNumber(first.record) << kHashBits | Hash64(parts) >> (64 - kHashBits);
}

bool IsRemainderOf(const ChunkKey& chunk, const ChunkKey& removed) {
  const bool may_be =
      chunk.epoch == removed.epoch && PlaceOfNumber(chunk.number) == PlaceOfNumber(removed.number);
  if (!may_be) return false;  // told without a copy, as most are
  ChunkKey next = removed;
  next.number = chunk.number;
  if (next != chunk) return false;
  next.number = removed.number;
  for (int i = 0; i < kMaxNextNumbers && next.number != chunk.number; ++i) {
    next.number = NextChunkNumber(next.number);
  }
  return next.number == chunk.number;
}

}  // namespace carillon
