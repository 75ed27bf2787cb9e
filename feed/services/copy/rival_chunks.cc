#include "feed/services/copy/rival_chunks.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "base/chunk/chunk_codec.h"
#include "base/chunk/chunk_rewrite.h"
#include "base/coding.h"
#include "base/hash.h"
#include "base/model/event_origin.h"
#include "base/model/restore_mark.h"

namespace carillon {
namespace {

enum class Kinship : std::uint8_t {
  kSame,
  kRivals,
  kDiverged,  // both sides have deleted from the chunk, which divergence.h decides
  kUnknown,
};

// The entries of one side's second, by key.
class EntryIndex {
 public:
  explicit EntryIndex(const SideSecond& second)
      : crcs_(second.removed_crcs), removed_(second.removed.begin(), second.removed.end()) {
    for (const ChunkInfo& chunk : second.chunks) {
      crcs_[chunk.key] = chunk.value_crc;
      listed_.emplace(chunk.key, chunk);
    }
  }

  // Of the listed chunks, and of the removed ones that were listed.
  const RemovedCrcs& crcs() const { return crcs_; }
  bool Knows(const ChunkKey& key) const { return crcs_.contains(key) || removed_.contains(key); }

  bool HasPredecessorOf(const ChunkKey& key) const {
    return std::ranges::any_of(
        removed_, [&](const ChunkKey& one) { return one != key && IsRemainderOf(key, one); });
  }

  // The chunk, or the successor that is listed in its place. Null: it was deleted whole.
  const ChunkInfo* CurrentOf(ChunkKey key) const {
    for (int i = 0; i < kMaxNextNumbers && !listed_.contains(key); ++i) {
      key.number = NextChunkNumber(key.number);
    }
    const auto found = listed_.find(key);
    return found == listed_.end() ? nullptr : &found->second;
  }

 private:
  RemovedCrcs crcs_;
  std::set<ChunkKey> removed_;
  std::map<ChunkKey, ChunkInfo> listed_;
};

// A remainder keeps the raw_bytes of its original, so a chunk is whole if its lines have that size.
StatusOr<Kinship> CompareEvents(CopySide* source_side, const ChunkInfo* ours, CopySide* target_side,
                                const ChunkInfo* theirs) {
  if (ours == nullptr && theirs == nullptr) return Kinship::kDiverged;
  if (ours == nullptr || theirs == nullptr) return Kinship::kUnknown;
  if (ours->raw_bytes != theirs->raw_bytes) return Kinship::kRivals;
  ASSIGN_OR_RETURN(std::optional<Bytes> fewer, ReadEventLines(source_side, *ours));
  ASSIGN_OR_RETURN(std::optional<Bytes> more, ReadEventLines(target_side, *theirs));
  if (!fewer || !more) return Kinship::kUnknown;
  if (fewer->size() > more->size()) std::swap(fewer, more);
  if (more->size() != ours->raw_bytes) return Kinship::kDiverged;
  if (!HasOnlyLinesOf(*fewer, *more)) return Kinship::kRivals;
  // Under one key, a remainder and a whole chunk must stay a conflict.
  const bool is_one_version = ours->key != theirs->key || fewer->size() == more->size();
  return is_one_version ? Kinship::kSame : Kinship::kDiverged;
}

// For each key of a chain and its restore mark, the new key. nullopt: the entry is left out.
using KeyChanges = std::map<ChunkKey, std::optional<ChunkKey>>;

void MoveChain(ChunkKey from, std::optional<ChunkKey> to, KeyChanges* changes) {
  for (int i = 0; i <= kMaxNextNumbers; ++i) {
    (*changes)[from] = to;
    (*changes)[RestoreMarkOf(from)] = to.transform(RestoreMarkOf);
    from.number = NextChunkNumber(from.number);
    if (to) to->number = NextChunkNumber(to->number);
  }
}

void ChangeKeys(const KeyChanges& changes, SideSecond* second, SourceKeys* keys) {
  const auto new_key = [&](const ChunkKey& key) {
    const auto found = changes.find(key);
    return found == changes.end() ? std::optional(key) : found->second;
  };
  SideSecond changed{.epoch = second->epoch, .dc = second->dc, .digest = second->digest};
  for (ChunkInfo& chunk : second->chunks) {
    const std::optional<ChunkKey> key = new_key(chunk.key);
    if (!key) continue;
    if (*key != chunk.key) (*keys)[*key] = chunk.key;
    if (second->lost.contains(chunk.key)) changed.lost.insert(*key);
    chunk.key = *key;
    changed.chunks.push_back(std::move(chunk));
  }
  for (const ChunkKey& removed : second->removed) {
    const std::optional<ChunkKey> key = new_key(removed);
    if (!key) continue;
    changed.removed.push_back(*key);
    const auto crc = second->removed_crcs.find(removed);
    if (crc != second->removed_crcs.end()) changed.removed_crcs[*key] = crc->second;
  }
  *second = std::move(changed);
}

void TakeBytesOf(const ChunkInfo& theirs, const ChunkKey& key, std::uint32_t crc,
                 SideSecond* source) {
  if (source->removed_crcs.contains(key)) source->removed_crcs[key] = crc;
  const auto ours = std::ranges::find(source->chunks, key, &ChunkInfo::key);
  if (ours != source->chunks.end() && theirs.key == key) *ours = theirs;
}

}  // namespace

ChunkKey RivalKeyOf(ChunkKey key, std::uint32_t value_crc) {
  constexpr int kHashBits = 31;
  Bytes parts = "rival";
  PutFixed(&parts, key.number);
  PutFixed(&parts, value_crc);
  key.number = (PlaceOfNumber(key.number) << kHashBits) | (Hash64(parts) >> (64 - kHashBits));
  return key;
}

ChunkInfo InSource(ChunkInfo chunk, const SourceKeys& keys) {
  if (const auto found = keys.find(chunk.key); found != keys.end()) chunk.key = found->second;
  return chunk;
}

StatusOr<std::vector<ChunkKey>> AlignRivals(CopySide* source_side, SideSecond* source,
                                            CopySide* target_side, const SideSecond& target,
                                            SourceKeys* keys) {
  const EntryIndex here(*source);
  const EntryIndex there(target);
  KeyChanges changes;
  std::vector<ChunkKey> undecided;
  for (const auto& [key, our_crc] : here.crcs()) {
    const auto found = there.crcs().find(key);
    if (found == there.crcs().end() || found->second == our_crc) continue;
    if (here.HasPredecessorOf(key) || there.HasPredecessorOf(key)) continue;
    const ChunkKey ours_there = RivalKeyOf(key, our_crc);
    const ChunkKey theirs_here = RivalKeyOf(key, found->second);
    Kinship kinship = Kinship::kRivals;
    if (!there.Knows(ours_there) && !here.Knows(theirs_here)) {
      ASSIGN_OR_RETURN(kinship, CompareEvents(source_side, here.CurrentOf(key), target_side,
                                              there.CurrentOf(key)));
    }
    if (kinship == Kinship::kSame) {
      TakeBytesOf(*there.CurrentOf(key), key, found->second, source);
    } else if (kinship == Kinship::kRivals) {
      MoveChain(key, ours_there, &changes);
      MoveChain(theirs_here, key, &changes);
    } else if (kinship == Kinship::kUnknown) {
      MoveChain(key, std::nullopt, &changes);
      undecided.push_back(key);
    }
  }
  if (!changes.empty()) ChangeKeys(changes, source, keys);
  return undecided;
}

StatusOr<std::optional<Bytes>> ReadEventLines(CopySide* side, const ChunkInfo& chunk) {
  const auto unless_gone = [](const Status& status) {
    const StatusCode code = status.code();
    return code == StatusCode::kNotFound || code == StatusCode::kDataLoss ? OkStatus() : status;
  };
  SharedBytes value;
  RETURN_IF_ERROR(side->ReadValues({chunk}, [&](std::size_t, const StatusOr<SharedBytes>& read) {
    if (read.ok()) value = *read;
    return unless_gone(read.status());
  }));
  std::shared_ptr<const Dictionary> dictionary;
  if (const std::uint32_t id = DictionaryIdOf(value.view()); id != 0) {
    const StatusOr<Bytes> bytes =
        side->ReadDictionary(DictionaryKeyOf(chunk.key, side->bucket(), id));
    RETURN_IF_ERROR(unless_gone(bytes.status()));
    if (bytes.ok()) dictionary = Dictionary::Load(*bytes).value_or(nullptr);
  }
  StatusOr<Bytes> lines = DecodeChunkValue(value.view(), dictionary.get());
  return lines.ok() ? std::optional(*std::move(lines)) : std::nullopt;
}

}  // namespace carillon
