#include "server/ingest/blob.h"

#include <string_view>
#include <utility>

#include "base/checksum.h"
#include "base/chunk/chunk_codec.h"
#include "base/ingest/json_document.h"
#include "base/text/split.h"

namespace carillon {

ContentCoding CodingOfBlob(ByteSpan body) {
  if (body.starts_with("\x28\xb5\x2f\xfd")) return ContentCoding::kZstd;
  // A skippable frame, as pzstd writes first, has one of 16 magic numbers (RFC 8878, 3.1.2).
  if (!body.empty() && body[0] >= 'P' && body[0] <= '_' && body.substr(1).starts_with("*M\x18")) {
    return ContentCoding::kZstd;
  }
  return body.starts_with("\x1f\x8b") ? ContentCoding::kGzip : ContentCoding::kIdentity;
}

StatusOr<CutBody> ChunkOfBlob(const ChunkKey& key, ByteSpan ndjson, std::uint32_t max_chunk_bytes) {
  if (ndjson.starts_with("\xef\xbb\xbf")) ndjson.remove_prefix(3);
  CutBody cut;
  Bytes lines;
  lines.reserve(ndjson.size() + 1);
  JsonDocument document;
  for (std::size_t number = 1; !ndjson.empty(); ++number) {
    const std::string_view line = TrimAny(TakeLine(&ndjson), " \t\r");
    if (line.empty()) continue;
    if (line.size() > kMaxEventBytes) {
      return OutOfRange("line {} has more than {} bytes", number, kMaxEventBytes);
    }
    const Status parsed = document.Parse(line);
    if (!parsed.ok()) return Annotate(parsed, fmt::format("line {}", number));
    if (!document.root().IsObject()) {
      return InvalidArgument("line {} is no JSON object: a blob has one event on each line",
                             number);
    }
    lines.append(line).push_back('\n');
    ++cut.counts.accepted;
  }
  if (lines.empty()) return cut;
  Bytes value = EncodeChunkValue(lines);
  if (value.size() > max_chunk_bytes) {
    return OutOfRange(
        "the blob compresses to {} bytes, and the bucket's max_chunk_bytes is {}: send its parts "
        "as chunk0, chunk1, and so on",
        value.size(), max_chunk_bytes);
  }
  const ChunkInfo info{.key = key,
                       .events = cut.counts.accepted,
                       .raw_bytes = lines.size(),
                       .value_bytes = static_cast<std::uint32_t>(value.size()),
                       .value_crc = Crc32c(value)};
  cut.chunks.push_back({.info = info, .value = SharedBytes(std::move(value))});
  return cut;
}

}  // namespace carillon
