#include "server/http/zstd_body.h"

#include "base/chunk/chunk_codec.h"

namespace carillon {

Bytes ZstdFramesOf(ByteSpan text) {
  constexpr std::size_t kMaxFrameTextBytes = std::size_t{4} << 20;
  Bytes frames;
  for (std::size_t at = 0; at < text.size(); at += kMaxFrameTextBytes) {
    frames += EncodeChunkValue(text.substr(at, kMaxFrameTextBytes));
  }
  return frames;
}

}  // namespace carillon
