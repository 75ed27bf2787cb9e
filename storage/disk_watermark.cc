// Prepares the early removal of a segment. A first pass over its keys finds the edge of each
// bucket, which is announced before anything goes. The segment then takes the steps of
// disk_expire.cc, and disk_extend.cc saves the records that must stay: removals, and those of
// system buckets.
#include <algorithm>
#include <optional>
#include <variant>

#include "storage/disk.h"

namespace carillon {
namespace {

struct LiveRecord {
  Epoch epoch = {};
  bool has_events = false;  // a chunk with its bytes, or the manifest entry of one
};

// nullopt: nothing is lost if the record goes with `segment`.
StatusOr<std::optional<LiveRecord>> FindLiveRecord(const IndexUpdate& lookup, const SegmentKey& key,
                                                   SegmentId segment) {
  std::optional<LiveRecord> live;
  if (const auto* chunk = std::get_if<SegmentKey::Chunk>(&key.name)) {
    ASSIGN_OR_RETURN(const auto entry, lookup.FindChunk(key.partition, key.bucket, chunk->key));
    if (!entry || entry->location.segment != segment) return live;
    live = LiveRecord{.epoch = chunk->key.epoch, .has_events = !entry->IsRemoval()};
  } else if (const auto* line = std::get_if<SegmentKey::Line>(&key.name)) {
    ASSIGN_OR_RETURN(const auto entry, lookup.FindLine(key.partition, key.bucket, line->key));
    if (!entry || entry->segment != segment) return live;
    live = LiveRecord{.epoch = line->key.epoch};
    if (IsRemoval(line->key)) return live;
    ASSIGN_OR_RETURN(const auto removal,
                     lookup.FindLine(key.partition, key.bucket, RemovalOf(line->key)));
    live->has_events = !removal;
  } else if (const auto* id = std::get_if<ClaimId>(&key.name)) {
    ASSIGN_OR_RETURN(const auto entry, lookup.FindClaim(key.partition, key.bucket, *id));
    if (entry && entry->segment == segment) live = LiveRecord();
  }
  return live;
}

}  // namespace

StatusOr<SegmentKeys> Disk::TakeKeptKeys(Doomed* doomed) {
  const SegmentKeys keys = TakeKeys(&doomed->keys, options_.expiry_step_entries);
  return WithIndex([&](const Index& index) -> StatusOr<SegmentKeys> {
    const IndexUpdate lookup(&index, nullptr, IndexUpdate::Purpose::kLookAhead);
    SegmentKeys kept;
    for (const SegmentKey& key : keys) {
      ASSIGN_OR_RETURN(const auto live, FindLiveRecord(lookup, key, doomed->entry.id));
      if (!live) continue;
      if (!live->has_events ||
          (options_.is_system_bucket && options_.is_system_bucket(key.bucket))) {
        kept.push_back(key);
        continue;
      }
      Epoch& edge = doomed->edges[key.bucket];
      edge = std::max(edge, Epoch(live->epoch.value() + 1));
    }
    return kept;
  });
}

Status Disk::FindEdgesStep(Doomed* doomed) {
  if (doomed->reader == nullptr) RETURN_IF_ERROR(BeginToFindKeys(doomed));
  if (doomed->keys.empty()) {
    ASSIGN_OR_RETURN(const bool more, FindKeys(doomed));
    if (!more) {
      doomed->reader.reset();
      doomed->stage = ConfirmRemoval(*doomed);
      return OkStatus();
    }
  }
  ASSIGN_OR_RETURN(const SegmentKeys kept, TakeKeptKeys(doomed));
  if (!kept.empty()) doomed->is_saved = false;
  return OkStatus();
}

Disk::Doomed::Stage Disk::ConfirmRemoval(const Doomed& doomed) {
  if (doomed.edges.empty()) {
    std::erase_if(eventless_, [this](SegmentId id) { return !segments_.IsHere(id); });
    // Planned although it is known to have no events, it holds up the removal of other segments.
    const bool goes = doomed.is_saved || !eventless_.insert(doomed.entry.id).second;
    return goes ? Doomed::Stage::kGoes : Doomed::Stage::kStays;
  }
  if (!options_.announce_removal || options_.announce_removal(doomed.edges)) {
    return Doomed::Stage::kGoes;
  }
  const StatusOr<DiskSpace> space = options_.files->Space(directory_.path);
  return space.ok() && IsNearlyFull(*space, options_.min_free) ? Doomed::Stage::kGoes
                                                               : Doomed::Stage::kPostponed;
}

}  // namespace carillon
