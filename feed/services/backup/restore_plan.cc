#include "feed/services/backup/restore_plan.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "base/model/event_origin.h"
#include "base/model/restore_mark.h"
#include "feed/services/backup/state.h"
#include "feed/services/copy/difference.h"

namespace carillon::backup {
namespace {

struct TargetLines {
  std::map<ChunkKey, const ChunkInfo*> listed;
  std::set<ChunkKey> removed;
  const std::set<ChunkKey>& lost;
};

// After an undo, a successor may have events that a saved remainder lacks, in the place of others.
bool MayHaveOtherEvents(const ChunkInfo& successor, const ChunkInfo& saved,
                        const TargetLines& target) {
  return successor.value_crc != saved.value_crc &&
         IsRestoredSince(successor.key, saved.key, target.removed) &&
         std::ranges::any_of(target.removed, [&](const ChunkKey& key) {
           return key != saved.key && IsRemainderOf(saved.key, key);
         });
}

// A key on the chain can be skipped, so all of them are looked at. Beyond a skipped one, a listed
// chunk may be there by accident; a remainder has the raw_bytes of its chunk.
Fate FollowChain(const ChunkInfo& saved, const TargetLines& target) {
  std::vector<const ChunkInfo*> successors;
  std::optional<ChunkKey> free;
  ChunkKey key = saved.key;
  for (int i = 0; i < kMaxNextNumbers; ++i) {
    key.number = NextChunkNumber(key.number);
    if (const auto found = target.listed.find(key); found != target.listed.end()) {
      if (!free || found->second->raw_bytes == saved.raw_bytes) successors.push_back(found->second);
    } else if (!free && !target.removed.contains(key)) {
      free = key;
    }
  }
  if (successors.empty() && free) return {.kind = Fate::Kind::kDeleted, .chunk = {.key = *free}};
  std::uint64_t events = 0;
  for (const ChunkInfo* successor : successors) events += successor->events;
  const auto is_lost = [&](const ChunkInfo* one) { return target.lost.contains(one->key); };
  if (std::ranges::any_of(successors, is_lost)) {
    const ChunkInfo& lost = *successors.front();
    if (successors.size() > 1) return {.kind = Fate::Kind::kBlocked};
    const bool is_same = events >= saved.events && !MayHaveOtherEvents(lost, saved, target);
    return {.kind = is_same ? Fate::Kind::kLost : Fate::Kind::kLostRemainder, .chunk = lost};
  }
  if (!successors.empty() && events >= saved.events) {
    if (successors.size() > 1 || !MayHaveOtherEvents(*successors.front(), saved, target)) return {};
    return {.kind = Fate::Kind::kOtherBytes, .chunk = *successors.front()};
  }
  if (successors.size() != 1) return {.kind = Fate::Kind::kBlocked};
  return {.kind = Fate::Kind::kPartlyDeleted, .chunk = *successors.front()};
}

// A load takes the next key if it cannot read the bytes that a lost manifest has left under a key.
bool IsUnderNextKey(const ChunkInfo& saved, const TargetLines& target) {
  if (target.listed.empty()) return false;
  ChunkKey key = saved.key;
  key.number = NextChunkNumber(key.number);
  const auto next = target.listed.find(key);
  return next != target.listed.end() && next->second->raw_bytes == saved.raw_bytes &&
         next->second->events == saved.events;
}

Fate FateOf(const ChunkInfo& saved, const TargetLines& target) {
  if (target.removed.contains(saved.key)) return FollowChain(saved, target);
  const auto found = target.listed.find(saved.key);
  if (found == target.listed.end()) {
    return IsUnderNextKey(saved, target) ? FollowChain(saved, target) : Fate{Fate::Kind::kMissing};
  }
  const ChunkInfo& there = *found->second;
  // The bytes differ if one of the two has lost its dictionary, or `erase` has changed the backup.
  const bool has_events = there.raw_bytes == saved.raw_bytes && there.events >= saved.events;
  if (target.lost.contains(there.key) && (has_events || HasSameBytes(there, saved))) {
    return {.kind = Fate::Kind::kLost, .chunk = there};
  }
  if (HasSameBytes(there, saved)) return {};
  return {.kind = Fate::Kind::kOtherBytes, .chunk = there};
}

// The next line on the chain that the backup has seen listed.
const Line* SavedSuccessor(const Catalog& catalog, const Line& line) {
  ChunkKey key = catalog.KeyOf(line);
  for (int i = 0; i < kMaxNextNumbers; ++i) {
    key.number = NextChunkNumber(key.number);
    const Line* const next = catalog.Find(key);
    if (next == nullptr || next->saved_at != 0) return next;
  }
  return nullptr;
}

}  // namespace

std::vector<Fate> FatesOf(const SideSecond& saved, const SideSecond& target, bool has_documents) {
  TargetLines lines{
      .listed = {}, .removed = {target.removed.begin(), target.removed.end()}, .lost = target.lost};
  lines.removed.insert(saved.removed.begin(), saved.removed.end());
  std::set<std::pair<std::string, std::string>> newer_documents;  // by type and subtype
  for (const ChunkInfo& chunk : target.chunks) {
    if (lines.removed.contains(chunk.key)) continue;
    lines.listed.emplace(chunk.key, &chunk);
    const bool is_document = has_documents || IsViewPiece(chunk.key);
    if (is_document && std::ranges::count(saved.chunks, chunk.key, &ChunkInfo::key) == 0) {
      newer_documents.emplace(chunk.key.type, chunk.key.subtype);
    }
  }
  std::vector<Fate> fates;
  fates.reserve(saved.chunks.size());
  for (const ChunkInfo& chunk : saved.chunks) {
    const bool is_replaced = (has_documents || IsViewPiece(chunk.key)) &&
                             newer_documents.contains({chunk.key.type, chunk.key.subtype});
    fates.push_back(is_replaced ? Fate() : FateOf(chunk, lines));
  }
  return fates;
}

std::vector<ChunkInfo> ListedAndRemoved(const SideSecond& saved, const SideSecond& target) {
  const std::set<ChunkKey> removed(saved.removed.begin(), saved.removed.end());
  std::vector<ChunkInfo> chunks;
  std::ranges::copy_if(target.chunks, std::back_inserter(chunks),
                       [&](const ChunkInfo& chunk) { return removed.contains(chunk.key); });
  return chunks;
}

EventsByDeletion DeletionsUndone(const Catalog& catalog, const Line& line, const Fate& fate) {
  EventsByDeletion undone;
  if (fate.kind == Fate::Kind::kLost) return DeletionsUndone(catalog, line, {Fate::Kind::kMissing});
  const std::uint64_t left = fate.chunk.events;  // in the target
  std::uint64_t events = line.events;
  const Line* at = &line;
  for (int i = 0; i < kMaxNextNumbers && events > left && at->removed_at != 0; ++i) {
    const Line* const next = SavedSuccessor(catalog, *at);
    const std::uint64_t kept = std::clamp(next == nullptr ? 0 : next->events, left, events);
    if (kept < events) undone[at->removed_at] += events - kept;
    events = kept;
    if (next != nullptr) at = next;
  }
  if (events > left && fate.kind != Fate::Kind::kMissing) undone[kLatest] += events - left;
  return undone;
}

}  // namespace carillon::backup
