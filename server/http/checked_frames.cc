#include "server/http/checked_frames.h"

#include "base/chunk/chunk_codec.h"
#include "base/coding.h"
#include "base/hash.h"
#include "server/ingest/blob.h"

namespace carillon {

// The highest bit is set, so that no id equals an empty slot.
std::uint64_t CheckedFrames::IdOf(std::string_view key, ByteSpan value, std::uint32_t crc) {
  Bytes facts(key);
  PutFixed(&facts, crc);
  PutFixed(&facts, std::uint64_t{value.size()});
  return Hash64(facts) | std::uint64_t{1} << 63;
}

bool CheckedFrames::Check(std::uint64_t id, ByteSpan value, ByteSpan decoded) {
  return decoded.ends_with('\n') && AddIfPortable(id, value);
}

void CheckedFrames::AddChecked(std::uint64_t id, ByteSpan value, std::uint64_t events) {
  AddIfPortable(id, value);
  AddCount(id, events);
}

std::optional<std::uint64_t> CheckedFrames::FindCount(std::uint64_t id) const {
  const std::uint64_t slot = counts_[id % kSlots];
  if ((slot ^ id) > kCountMask) return std::nullopt;
  return slot & kCountMask;
}

void CheckedFrames::AddCount(std::uint64_t id, std::uint64_t events) {
  if (events <= kCountMask) counts_[id % kSlots] = (id & ~kCountMask) | events;
}

bool CheckedFrames::AddIfPortable(std::uint64_t id, ByteSpan value) {
  if (DictionaryIdOf(value) != 0 || !HasSmallWindow(value)) return false;
  slots_[id % kSlots] = id;
  return true;
}

}  // namespace carillon
