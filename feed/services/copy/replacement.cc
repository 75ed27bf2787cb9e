#include "feed/services/copy/replacement.h"

#include <string_view>

#include "base/checksum.h"
#include "base/chunk/chunk_codec.h"
#include "base/model/event_origin.h"
#include "base/model/restore_mark.h"

namespace carillon {

Replacement ReplacementOf(const ChunkInfo& lost, ByteSpan events) {
  ChunkInfo next{.key = lost.key,
                 .events = ForEachEvent(events, [](std::string_view) { return true; }),
                 .raw_bytes = lost.raw_bytes};
  next.key.number = NextChunkNumber(lost.key.number);
  if (next.events == 0) return {next, {}, {RemovalLine(lost.key), RemovalLine(next.key)}};
  Bytes value = EncodeChunkValue(events);
  next.value_bytes = static_cast<std::uint32_t>(value.size());
  next.value_crc = Crc32c(value);
  std::vector<ChunkInfo> lines = {RemovalLine(lost.key), next};
  if (next.events > lost.events) lines.push_back(RemovalLine(RestoreMarkOf(next.key)));
  return {next, std::move(value), std::move(lines)};
}

}  // namespace carillon
