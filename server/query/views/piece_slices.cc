#include "server/query/views/piece_slices.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include <absl/strings/str_split.h>

#include "base/chunk/chunk_codec.h"
#include "base/coding.h"
#include "base/hash.h"
#include "base/model/expiry.h"
#include "base/model/removed_chunk.h"

namespace carillon {
namespace {

ChunkKey KeyOfSlice(ChunkKey key, std::string_view span, std::size_t index, std::size_t count,
                    std::string_view hash) {
  key.type = fmt::format("{}-{}-{}-{}", span, index + 1, count, hash);
  return key;
}

ChunkToWrite SliceOf(ChunkKey key, Bytes value, ByteSpan bytes) {
  const std::size_t lines = ForEachEvent(bytes, [](std::string_view) { return true; });
  return MakeChunkToWrite(std::move(key), SharedBytes(std::move(value)), lines, bytes.size());
}

}  // namespace

std::vector<ChunkToWrite> CutIntoSlices(const ChunkKey& key, ByteSpan groups,
                                        std::size_t max_chunk_bytes) {
  if (groups.size() <= kMaxRawChunkBytes) {
    Bytes value = EncodeChunkValue(groups);
    if (value.size() <= max_chunk_bytes) return {SliceOf(key, std::move(value), groups)};
  }
  // Leaves room for bytes that do not compress.
  const std::size_t size = std::max<std::size_t>(max_chunk_bytes / 8 * 7, 1);
  const std::size_t count = (groups.size() + size - 1) / size;
  const std::string hash = fmt::format("{:016x}", Hash64(groups));
  std::vector<ChunkToWrite> slices;
  for (std::size_t i = 0; i < count; ++i) {
    const ByteSpan bytes = groups.substr(i * size, size);
    slices.push_back(
        SliceOf(KeyOfSlice(key, key.type, i, count, hash), EncodeChunkValue(bytes), bytes));
  }
  return slices;
}

std::vector<ChunkKey> SlicesOf(const ChunkKey& key) {
  if (!key.type.contains('-')) return {key};
  const std::vector<std::string> words = absl::StrSplit(key.type, '-');
  const std::uint64_t count =
      words.size() == 4 ? ParseDecimal("slices", words[2], kMaxChunksPerCommit).value_or(0) : 0;
  if (count == 0) return {key};
  std::vector<ChunkKey> keys;
  keys.reserve(count);
  for (std::size_t i = 0; i < count; ++i) {
    keys.push_back(KeyOfSlice(key, words[0], i, count, words[3]));
  }
  return keys;
}

StatusOr<Bytes> JoinSlices(BasicBucketStore* store, const std::string& bucket, const ChunkKey& key,
                           ByteSpan value) {
  ASSIGN_OR_RETURN(Bytes groups, DecodeChunkValue(value));
  for (const ChunkKey& slice : SlicesOf(key) | std::views::drop(1)) {
    const StatusOr<SharedBytes> more = store->GetChunks(bucket, {{.key = slice}})->Next();
    const Status& status = more.status();
    if (status.code() == StatusCode::kNotFound && !SaysRemoved(status) && !SaysExpired(status)) {
      return DataLoss("{}", Message(status));
    }
    RETURN_IF_ERROR(status);
    ASSIGN_OR_RETURN(const Bytes bytes, DecodeChunkValue(more->view()));
    groups += bytes;
  }
  return groups;
}

}  // namespace carillon
