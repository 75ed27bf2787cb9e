#include "server/http/zstd_body.h"

#include "base/chunk/chunk_codec.h"
#include "base/coding.h"
#include "base/hash.h"
#include "server/ingest/blob.h"

namespace carillon {

Bytes ZstdFramesOf(ByteSpan text) {
  constexpr std::size_t kMaxFrameTextBytes = std::size_t{4} << 20;
  Bytes frames;
  for (std::size_t at = 0; at < text.size(); at += kMaxFrameTextBytes) {
    frames += EncodeChunkValue(text.substr(at, kMaxFrameTextBytes));
  }
  return frames;
}

// The highest bit is set, so that no id equals an empty slot.
std::uint64_t CheckedFrames::IdOf(std::string_view key, ByteSpan value, std::uint32_t crc) {
  Bytes facts(key);
  PutFixed(&facts, crc);
  PutFixed(&facts, std::uint64_t{value.size()});
  return Hash64(facts) | std::uint64_t{1} << 63;
}

bool CheckedFrames::Check(std::uint64_t id, ByteSpan value, ByteSpan decoded) {
  if (!decoded.ends_with('\n') || DictionaryIdOf(value) != 0 || !HasSmallWindow(value)) {
    return false;
  }
  slots_[id % kSlots] = id;
  return true;
}

}  // namespace carillon
