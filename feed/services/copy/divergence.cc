#include "feed/services/copy/divergence.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "base/model/event_origin.h"
#include "base/text/split.h"

namespace carillon {
namespace {

std::vector<std::string_view> SortedEventLines(std::string_view lines) {
  std::vector<std::string_view> sorted;
  while (!lines.empty()) sorted.push_back(TakeLine(&lines));
  std::ranges::sort(sorted);
  return sorted;
}

ChunkKey NextKey(ChunkKey key) {
  key.number = NextChunkNumber(key.number);
  return key;
}

std::map<ChunkKey, std::size_t> IndexesOf(const std::vector<ChunkInfo>& chunks) {
  std::map<ChunkKey, std::size_t> indexes;
  for (std::size_t i = 0; i < chunks.size(); ++i) indexes.emplace(chunks[i].key, i);
  return indexes;
}

// Deleting a whole chunk also removes the key after it, which never had a chunk. `before` and
// `last`: the last two keys that the target has removed of a chain.
bool HasSameWholeDeletion(const SideSecond& source, const SideSecond& target,
                          const ChunkKey& before, const ChunkKey& last) {
  if (target.removed_crcs.contains(last)) return true;  // its bucket was removed
  if (source.removed_crcs.contains(last)) return false;
  // A target that never had the chunk has not deleted it.
  return source.removed_crcs.contains(before) || !target.removed_crcs.contains(before);
}

}  // namespace

std::vector<Successor> FindSuccessors(const SideSecond& source, const SideSecond& target) {
  std::vector<Successor> successors;
  if (target.removed.empty() || source.chunks.empty()) return successors;
  const std::set<ChunkKey> removed(target.removed.begin(), target.removed.end());
  std::map<ChunkKey, const ChunkKey*> removed_before;
  for (const ChunkKey& key : removed) removed_before.emplace(NextKey(key), &key);
  const std::map<ChunkKey, std::size_t> coming = IndexesOf(source.chunks);
  const std::map<ChunkKey, std::size_t> listed = IndexesOf(target.chunks);

  for (const ChunkKey& last : removed) {
    const ChunkInfo* kept = nullptr;
    ChunkKey key = NextKey(last);
    for (int i = 1; i < kMaxNextNumbers && !removed.contains(key) && !coming.contains(key); ++i) {
      if (listed.contains(key)) kept = &target.chunks[listed.at(key)];
      key.number = NextChunkNumber(key.number);
    }
    if (!coming.contains(key) || removed.contains(key) || listed.contains(key)) continue;
    bool continues = true;
    if (kept != nullptr) {
      const auto had = source.removed_crcs.find(kept->key);
      continues = had != source.removed_crcs.end() && had->second == kept->value_crc;
    } else if (const auto before = removed_before.find(last); before != removed_before.end()) {
      continues = HasSameWholeDeletion(source, target, *before->second, last);
    }
    successors.push_back({.index = coming.at(key), .kept = kept, .continues_target = continues});
  }
  return successors;
}

std::vector<ChunkKey> OvertakenRemainders(const SideSecond& source, const SideSecond& target) {
  std::vector<ChunkKey> overtaken;
  // NOLINTNEXTLINE(readability-suspicious-call-argument): the target is the one that is ahead
  for (const Successor& ahead : FindSuccessors(target, source)) {
    if (ahead.kept != nullptr) {
      overtaken.push_back(ahead.kept->key);
    } else if (!ahead.continues_target) {
      overtaken.push_back(target.chunks[ahead.index].key);
    }
  }
  return overtaken;
}

StatusOr<std::vector<ChunkKey>> FindDivergedRemainders(CopySide* source_side,
                                                       const SideSecond& source,
                                                       CopySide* target_side,
                                                       const SideSecond& target,
                                                       const SourceKeys& keys) {
  std::vector<ChunkKey> diverged;
  for (const Successor& successor : FindSuccessors(source, target)) {
    if (successor.continues_target) continue;
    const ChunkInfo& chunk = source.chunks[successor.index];
    if (successor.kept != nullptr) {
      ASSIGN_OR_RETURN(const auto kept, ReadEventLines(target_side, *successor.kept));
      ASSIGN_OR_RETURN(const auto coming, ReadEventLines(source_side, InSource(chunk, keys)));
      if (kept && coming &&
          std::ranges::includes(SortedEventLines(*kept), SortedEventLines(*coming))) {
        continue;
      }
    }
    diverged.push_back(chunk.key);
  }
  return diverged;
}

}  // namespace carillon
