#include "feed/copy/divergence.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "base/chunk/chunk_codec.h"
#include "base/event_origin.h"

namespace carillon {
namespace {

// nullopt: the chunk is gone, or has no events.
StatusOr<std::optional<Bytes>> ReadEventLines(CopySide* side, const ChunkInfo& chunk) {
  std::optional<Bytes> lines;
  const auto take = [&](std::size_t /*index*/, const StatusOr<SharedBytes>& value) {
    const StatusOr<Bytes> decoded = value.ok() ? DecodeChunkValue(value->view()) : value.status();
    if (decoded.ok()) lines = *decoded;
    const StatusCode code = value.status().code();
    return code == StatusCode::kNotFound || code == StatusCode::kDataLoss ? OkStatus()
                                                                          : value.status();
  };
  RETURN_IF_ERROR(side->ReadValues({chunk}, take));
  return lines;
}

std::vector<std::string_view> SortedEventLines(std::string_view lines) {
  std::vector<std::string_view> sorted;
  while (!lines.empty()) {
    sorted.push_back(lines.substr(0, lines.find('\n')));
    lines.remove_prefix(std::min(lines.size(), sorted.back().size() + 1));
  }
  std::ranges::sort(sorted);
  return sorted;
}

bool EachLacksAnEvent(std::string_view one, std::string_view other) {
  const std::vector<std::string_view> a = SortedEventLines(one);
  const std::vector<std::string_view> b = SortedEventLines(other);
  return !std::ranges::includes(a, b) && !std::ranges::includes(b, a);
}

}  // namespace

std::vector<ChunkKey> OvertakenRemainders(const SideSecond& source, const SideSecond& target) {
  std::vector<ChunkKey> overtaken;
  if (source.removed.empty()) return overtaken;
  const std::set<ChunkKey> removed(target.removed.begin(), target.removed.end());
  for (const ChunkInfo& chunk : source.chunks) {
    const auto is_before = [&](const ChunkKey& key) { return IsRemainderOf(chunk.key, key); };
    const auto is_after = [&](const ChunkInfo& one) { return IsRemainderOf(one.key, chunk.key); };
    if (removed.contains(chunk.key) && std::ranges::any_of(source.removed, is_before) &&
        std::ranges::any_of(target.chunks, is_after)) {
      overtaken.push_back(chunk.key);
    }
  }
  return overtaken;
}

StatusOr<std::vector<ChunkKey>> FindDivergedRemainders(CopySide* source_side,
                                                       const SideSecond& source,
                                                       CopySide* target_side,
                                                       const SideSecond& target) {
  std::vector<ChunkKey> diverged;
  if (target.removed.empty()) return diverged;
  const std::set<ChunkKey> removed(source.removed.begin(), source.removed.end());
  for (const ChunkInfo& own : target.chunks) {
    const auto is_before = [&](const ChunkKey& key) { return IsRemainderOf(own.key, key); };
    const auto is_after = [&](const ChunkInfo& one) { return IsRemainderOf(one.key, own.key); };
    if (!removed.contains(own.key) || std::ranges::none_of(target.removed, is_before)) continue;
    const auto later = std::ranges::find_if(source.chunks, is_after);
    if (later == source.chunks.end()) continue;
    ASSIGN_OR_RETURN(const std::optional<Bytes> kept, ReadEventLines(target_side, own));
    ASSIGN_OR_RETURN(const std::optional<Bytes> coming, ReadEventLines(source_side, *later));
    if (kept && coming && EachLacksAnEvent(*kept, *coming)) diverged.push_back(later->key);
  }
  return diverged;
}

}  // namespace carillon
