#include "server/ingest/blob.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/chunk/chunk_codec.h"
#include "base/ingest/body_events.h"
#include "base/text/split.h"

namespace carillon {
namespace {

// Any line of joined files can begin with byte order marks. JsonDocument skips one, but the parsers
// of readers do not.
std::string_view EventOfBlobLine(std::string_view line) {
  while (true) {
    line = TrimAny(line, " \t\r");
    const std::string_view rest = WithoutByteOrderMark(line);
    if (rest.size() == line.size()) return line;
    line = rest;
  }
}

}  // namespace

ContentCoding CodingOfBlob(ByteSpan body) {
  if (StartsAsZstd(body)) return ContentCoding::kZstd;
  return body.starts_with("\x1f\x8b") ? ContentCoding::kGzip : ContentCoding::kIdentity;
}

// RFC 8878, 3.1.1.1: the window is the content of a single segment, or else in the sixth byte.
bool HasSmallWindow(ByteSpan frame) {
  const bool is_single_segment = (static_cast<std::uint8_t>(frame[4]) & 0x20) != 0;
  return is_single_segment ? DecodedBytesOf(frame) <= std::size_t{1} << kMaxZstdWindowLog
                           : static_cast<std::uint8_t>(frame[5]) <= (kMaxZstdWindowLog - 10) << 3;
}

std::optional<Bytes> DecodeStorableFrame(ByteSpan body, const UnpackLimits& limits) {
  const std::size_t size = DecodedBytesOf(body);
  const std::size_t by_ratio = std::max(kFreeUnpackedBytes, body.size() * limits.max_ratio);
  if (size == 0 || size > std::min(limits.max_bytes, by_ratio)) return std::nullopt;
  if (!HasSmallWindow(body)) return std::nullopt;
  StatusOr<Bytes> ndjson = DecodeChunkValue(body);
  if (!ndjson.ok()) return std::nullopt;
  return *std::move(ndjson);
}

StatusOr<ChunkToWrite> ChunkOfBlob(const ChunkKey& key, ByteSpan ndjson, SharedBytes frame,
                                   std::uint32_t max_chunk_bytes, ParsingRoom room) {
  const ByteSpan body = ndjson;
  ChunkInfo info{.key = key};
  bool is_unchanged = body.ends_with('\n');
  Bytes lines;  // only once they differ from the body
  JsonDocument document(std::move(room));
  for (std::size_t number = 1; !ndjson.empty(); ++number) {
    const std::string_view line = EventOfBlobLine(TakeLine(&ndjson));
    if (line.empty()) continue;
    if (line.size() > kMaxEventBytes) {
      return OutOfRange("line {} has more than {} bytes", number, kMaxEventBytes);
    }
    const Status parsed = document.Parse(line);
    if (absl::IsInvalidArgument(parsed)) {  // often a pretty-printed body, or joined lines
      return InvalidArgument("line {}: {}; a blob has one event on each line", number,
                             Message(parsed));
    }
    if (!parsed.ok()) return Annotate(parsed, fmt::format("line {}", number));
    if (!document.root().IsObject()) {
      return InvalidArgument("line {} is no JSON object: a blob has one event on each line",
                             number);
    }
    if (is_unchanged && (line.data() != body.data() + info.raw_bytes ||
                         body[info.raw_bytes + line.size()] != '\n')) {
      is_unchanged = false;
      lines = body.substr(0, info.raw_bytes);
    }
    if (!is_unchanged) lines.append(line).push_back('\n');
    info.raw_bytes += line.size() + 1;
    ++info.events;
  }
  if (info.events == 0) return ChunkToWrite{.info = std::move(info), .value = {}};
  const bool keeps_frame = is_unchanged && info.raw_bytes == body.size() && !frame.view().empty() &&
                           frame.size() <= max_chunk_bytes;
  const ByteSpan events = is_unchanged ? body.substr(0, info.raw_bytes) : ByteSpan(lines);
  SharedBytes value = keeps_frame ? std::move(frame) : SharedBytes(EncodeChunkValue(events));
  if (value.size() > max_chunk_bytes) {
    return OutOfRange(
        "the blob compresses to {} bytes, and the bucket's max_chunk_bytes is {}: send its parts "
        "under your next chunk numbers, as chunk1 follows chunk0",
        value.size(), max_chunk_bytes);
  }
  return MakeCheckedChunk(key, std::move(value), info.events, events);
}

}  // namespace carillon
