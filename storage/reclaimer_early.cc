// Prepares the early removal of a segment. A first pass over its keys finds the edge of each
// bucket, which is announced before anything goes. Removals, and the records of system buckets, are
// saved.
#include <algorithm>
#include <optional>
#include <variant>

#include "storage/disk.h"

namespace carillon {
namespace {

// Merges that cannot keep up with the writes must not make a disk with a watermark refuse them.
constexpr auto kMaxMergingWhileNearlyFull = std::chrono::seconds(30);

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

StatusOr<SegmentKeys> Reclaimer::TakeKeptKeys(Removal* removal) {
  const SegmentKeys keys = TakeKeys(&removal->search.keys, options_->expiry_step_entries);
  return index_->Read([&](const Index& index) -> StatusOr<SegmentKeys> {
    const IndexUpdate lookup(&index, nullptr, IndexUpdate::Purpose::kLookAhead);
    SegmentKeys kept;
    for (const SegmentKey& key : keys) {
      ASSIGN_OR_RETURN(const auto live, FindLiveRecord(lookup, key, removal->entry.id));
      if (!live) continue;
      if (!live->has_events ||
          (options_->is_system_bucket && options_->is_system_bucket(key.bucket))) {
        kept.push_back(key);
        continue;
      }
      Epoch& edge = removal->edges[key.bucket];
      edge = std::max(edge, Epoch(live->epoch.value() + 1));
    }
    return kept;
  });
}

// False: the disk is below its watermark, and a merge or a survey goes first. Records that keep
// dying would ask for one survey after the other, so each removal waits for only one.
bool Reclaimer::MayRemoveEarly(const DiskSpace& space) {
  const Instant now = options_->clock->Now();
  const bool is_below = space.free_bytes < ShareOf(space, options_->watermark_free);
  if (!is_below || !IsNearlyFull(space, options_->min_free)) {
    nearly_full_since_.reset();
  } else if (!nearly_full_since_) {
    nearly_full_since_ = now;
  }
  if (is_below && now < nearly_full_since_.value_or(now) + kMaxMergingWhileNearlyFull) {
    if (!merging_.has_new_waste && (!merging_.knows_waste || DiedBytesToSurvey() > 0)) return false;
    merging_.plan_at = {};
    const MergePlan plan = ChooseMerge(space);
    if (plan.merge || plan.seal) return false;
  }
  merging_.has_new_waste = false;
  return true;
}

Status Reclaimer::FindEdgesStep(Removal* removal) {
  ASSIGN_OR_RETURN(const bool more, FindKeys(removal));
  if (!more) {
    removal->step = ConfirmRemoval(*removal);
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const SegmentKeys kept, TakeKeptKeys(removal));
  removal->keeps_records = removal->keeps_records || !kept.empty();
  return OkStatus();
}

Reclaimer::RemovalStep Reclaimer::ConfirmRemoval(const Removal& removal) {
  const RemovalStep next = removal.keeps_records ? RemovalStep::kSave : RemovalStep::kMark;
  if (removal.edges.empty()) {
    std::erase_if(eventless_, [this](SegmentId id) { return !segments_->IsHere(id); });
    // Planned although it is known to have no events, it holds up the removal of other segments.
    const bool goes = !removal.keeps_records || !eventless_.insert(removal.entry.id).second;
    return goes ? next : RemovalStep::kStay;
  }
  if (!options_->announce_removal || options_->announce_removal(removal.edges)) return next;
  const StatusOr<DiskSpace> space = options_->files->Space(directory_->path);
  return space.ok() && IsNearlyFull(*space, options_->min_free) ? next : RemovalStep::kPostpone;
}

}  // namespace carillon
