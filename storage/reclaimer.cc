#include "storage/reclaimer.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/invariant.h"
#include "base/process/log.h"
#include "storage/disk.h"

namespace carillon {
namespace {

// So many segments share one flush: each flush makes files that the index must compact.
constexpr std::size_t kSegmentsPerFlush = 16;
constexpr std::size_t kMaxJustRemoved = 1024;
constexpr std::uint64_t kBytesPerMergeStep = std::uint64_t{2} << 20;

}  // namespace

Reclaimer::Reclaimer(const Parts& parts)
    : disk_(parts.disk),
      options_(parts.options),
      directory_(parts.directory),
      segments_(parts.segments),
      space_(parts.space),
      synced_ends_(parts.synced_ends),
      index_(parts.index),
      damage_(parts.damage),
      puncher_(parts.puncher),
      scrubber_(parts.scrubber),
      frees_holes_(options_->files->FreesHoles(directory_->path)),
      merge_clock_(NowSeconds()) {
  if (frees_holes_) return;
  LogWarning(
      "{}: on this file system, holes in files free no space: the space of deleted and moved "
      "events returns only by merges, which copy the other events; use ext4 or XFS",
      directory_->path);
}

void Reclaimer::NoteFileless(const SegmentEntry& entry) {
  const CheckedLock lock(&mutex_);
  fileless_.push_back(entry);
}

void Reclaimer::ForgetFileless() {
  const CheckedLock lock(&mutex_);
  fileless_.clear();
}

bool Reclaimer::WasJustRemoved(SegmentId segment) const {
  const CheckedLock lock(&mutex_);
  return std::ranges::find(just_removed_, segment) != just_removed_.end();
}

bool Reclaimer::IsMerging() const {
  if (!round_.waiting.empty()) return round_.waiting.front().reason == DropReason::kMerge;
  return round_.emptied.empty() && (merging_.survey || puncher_->queued() > 0);
}

// A round ends with false even if more is due: a file system may count freed space late, and a plan
// that is made at once would remove too much for the watermark. Without one, merges go on at once.
bool Reclaimer::Step() {
  if (round_.waiting.empty() && round_.emptied.empty()) return PlanRound();
  const std::uint64_t merged_before = merged_;
  // Saving takes space, so the files before it go first.
  const bool removes_files =
      round_.waiting.empty() || round_.emptied.size() >= kSegmentsPerFlush ||
      (!round_.emptied.empty() && round_.waiting.front().step == RemovalStep::kSave);
  if (const Status status = removes_files ? RemoveEmptied() : AdvanceFirst(); !status.ok()) {
    AbandonRound(status);
  }
  return !round_.waiting.empty() || !round_.emptied.empty() ||
         (merged_ != merged_before && options_->watermark_free == 0);
}

// True: call Step again at once.
bool Reclaimer::PlanRound() {
  space_->EndCopies();
  const bool has_punched = disk_->PunchStep();
  if (has_punched && options_->watermark_free > 0) return true;
  const bool knows_time = !options_->knows_time || options_->knows_time();
  const std::optional<IndexVersion> version = disk_->WritableVersion();
  if (!version) return false;
  const StatusOr<DiskSpace> space = options_->files->Space(directory_->path);
  if (!space.ok()) return false;
  round_.version = *version;
  round_.planned_at = knows_time ? NowSeconds() : 0;
  UpdateMergeRules(*space, knows_time);
  const bool may_remove = MayRemoveEarly(*space);
  index_->WhileAt(round_.version,
                  [&] { PlanRemovals(*space, may_remove ? options_->watermark_free : 0); });
  if (has_punched) return true;
  if (knows_time) ForgetSealsIfDue();
  return !round_.waiting.empty() || PlanMerging(*space, !may_remove || is_low_);
}

void Reclaimer::PlanRemovals(const DiskSpace& space, double watermark_free) {
  const RetentionRules rules{.expiry_grace_seconds = options_->expiry_grace_seconds,
                             .watermark_free = watermark_free,
                             .knows_time = round_.planned_at != 0,
                             .unsaved = std::exchange(unsaved_, {}),
                             .eventless = eventless_};
  if (IsRetentionDue(segments_->FirstToExpire(), round_.planned_at, space, rules)) {
    const RemovalStep of_expired =
        disk_->ttl_changes()->empty() ? RemovalStep::kMark : RemovalStep::kSave;
    for (const SegmentDrop& drop :
         PlanRetention(segments_->Entries(), round_.planned_at, space, rules)) {
      const std::optional<SegmentEntry> entry = segments_->Find(drop.id);
      if (!entry) continue;
      INVARIANT(entry->sealed);
      const bool is_early = drop.reason == DropReason::kSpace;
      round_.waiting.push_back({.entry = *entry,
                                .reason = drop.reason,
                                .step = is_early ? RemovalStep::kFindEdges : of_expired});
    }
  }
  const CheckedLock lock(&mutex_);
  for (const SegmentEntry& entry : fileless_) {
    round_.waiting.push_back({.entry = entry, .step = RemovalStep::kMark, .has_file = false});
  }
}

// Takes one step with the first waiting segment. An error ends the round.
Status Reclaimer::AdvanceFirst() {
  Removal& removal = round_.waiting.front();
  if (Status status = TakeStep(&removal); !status.ok()) {
    if (removal.step == RemovalStep::kRemoveEntries) return status;
    // A segment that is not marked yet keeps no other segment from going.
    LogError("{}: {} segment {} cannot be removed: {}", directory_->path,
             removal.reason == DropReason::kExpired ? "expired" : "old", removal.entry.id,
             ToString(status));
    // After new damage, or with another index, the next attempt succeeds.
    if (removal.step <= RemovalStep::kSave && status.code() != StatusCode::kDataLoss &&
        status.code() != StatusCode::kAborted) {
      unsaved_.insert(removal.entry.id);
    }
    removal.step = RemovalStep::kStay;
  }
  if (removal.step == RemovalStep::kRemoveFile) {
    round_.emptied.push_back(std::move(removal));
    round_.waiting.pop_front();
  } else if (removal.step == RemovalStep::kStay) {
    round_.waiting.pop_front();
  } else if (removal.step == RemovalStep::kPostpone) {
    while (!round_.waiting.empty() && round_.waiting.front().reason == DropReason::kSpace) {
      round_.waiting.pop_front();
    }
  }
  return OkStatus();
}

Status Reclaimer::TakeStep(Removal* removal) {
  switch (removal->step) {
    case RemovalStep::kFindEdges:
      return FindEdgesStep(removal);
    case RemovalStep::kSave:
      return SaveStep(removal);
    case RemovalStep::kEndDamage:
      RETURN_IF_ERROR(disk_->EndDamage(round_.version, removal->damage));
      merging_.plan_at = {};
      merging_.rules.postponed.erase(removal->entry.id);
      removal->step = RemovalStep::kStay;
      return OkStatus();
    case RemovalStep::kMark:
      RETURN_IF_ERROR(BeginSearch(removal));
      removal->step = RemovalStep::kRemoveEntries;  // also a failed mark may have been written
      RETURN_IF_ERROR(disk_->MarkDoomed(round_.version, removal->entry));
      return RemoveEntriesStep(removal);
    case RemovalStep::kRemoveEntries:
      return RemoveEntriesStep(removal);
    case RemovalStep::kRemoveFile:
    case RemovalStep::kStay:
    case RemovalStep::kPostpone:
      break;
  }
  return Internal("segment {} waits after its last step", removal->entry.id);
}

Status Reclaimer::BeginSearch(Removal* removal) {
  const std::uint32_t bits = round_.version.partition_bits;
  KeySearch& search = removal->search;
  search.heads.reset();
  search.has_begun = true;
  if (!removal->has_file) {
    search.partitions_left = 1U << bits;
    return OkStatus();
  }
  ASSIGN_OR_RETURN(search.reader, segments_->Open(removal->entry.id));
  const bool with_seals =
      removal->reason == DropReason::kMerge && removal->step == RemovalStep::kSave;
  search.heads.emplace(search.reader.get(), bits, with_seals);
  return OkStatus();
}

// Finds more keys unless some are left. It reads the heads of the records, and searches the index
// only if they cannot all be read. False: the search has ended, and the next step can begin
// another.
StatusOr<bool> Reclaimer::FindKeys(Removal* removal) {
  KeySearch& search = removal->search;
  if (!search.has_begun) RETURN_IF_ERROR(BeginSearch(removal));
  if (!search.keys.empty()) return true;
  if (search.heads) {
    const SegmentSummary& summary = removal->entry.summary;
    std::size_t count = options_->expiry_step_entries;
    if (removal->reason == DropReason::kMerge && removal->step == RemovalStep::kSave) {
      // A merge rests between its steps, so each one copies little.
      count = std::clamp<std::size_t>(
          summary.records * kBytesPerMergeStep / (summary.value_bytes + 1), 1, count);
    }
    search.keys = search.heads->Next(count);
    if (!search.keys.empty()) return true;
    if (!search.heads->HasRead(summary.records)) {
      search.partitions_left = 1U << round_.version.partition_bits;
    }
    search.heads.reset();
  }
  if (search.partitions_left == 0) {
    search.has_begun = false;
    return false;
  }
  const PartitionId partition(static_cast<std::uint16_t>(--search.partitions_left));
  ASSIGN_OR_RETURN(search.keys, index_->Read([&](const Index& index) {
    return FindKeysOf(removal->entry.id, index, partition);
  }));
  return true;
}

Status Reclaimer::SaveStep(Removal* removal) {
  ASSIGN_OR_RETURN(const bool more, FindKeys(removal));
  if (!more) {
    removal->step = removal->damage.empty() ? RemovalStep::kMark : RemovalStep::kEndDamage;
    return OkStatus();
  }
  if (removal->reason == DropReason::kSpace) {
    ASSIGN_OR_RETURN(const SegmentKeys kept, TakeKeptKeys(removal));
    return SaveRecords(kept, *removal);
  }
  SegmentKeys keys = TakeKeys(&removal->search.keys, options_->expiry_step_entries);
  if (!removal->damage.empty()) {
    std::erase_if(keys, [](const SegmentKey& key) {
      return std::holds_alternative<SegmentKey::Chunk>(key.name);
    });
  }
  return SaveRecords(keys, *removal);
}

Status Reclaimer::RemoveEntriesStep(Removal* removal) {
  const SegmentId id = removal->entry.id;
  ASSIGN_OR_RETURN(const bool more, FindKeys(removal));
  if (more) return RemoveKeys(TakeKeys(&removal->search.keys, options_->expiry_step_entries), id);
  RETURN_IF_ERROR(disk_->MarkEmptied(round_.version, removal->entry, removal->has_file));
  removal->step = RemovalStep::kRemoveFile;
  index_->WhileAt(round_.version, [&] {
    const CheckedLock lock(&mutex_);
    std::erase_if(fileless_, [id](const SegmentEntry& one) { return one.id == id; });
  });
  return OkStatus();
}

// A trial without the lock of the writes brings the old blocks of the index into memory first.
Status Reclaimer::RemoveKeys(const SegmentKeys& keys, SegmentId segment) {
  ASSIGN_OR_RETURN(const bool found, index_->Read([&](const Index& index) -> StatusOr<bool> {
    IndexUpdate trial(&index, nullptr, IndexUpdate::Purpose::kLookAhead);
    RETURN_IF_ERROR(RemoveFromIndex(keys, segment, &trial));
    return !trial.empty();
  }));
  if (!found) return OkStatus();
  return disk_->ChangeIndex(round_.version, [&](Index* index) -> Status {
    IndexUpdate update(index);
    RETURN_IF_ERROR(RemoveFromIndex(keys, segment, &update));
    return index->ApplyRemovals(&update);
  });
}

Status Reclaimer::RemoveEmptied() {
  std::vector<SegmentId> removed;
  // An index that is made anew before the files are gone would know them again.
  RETURN_IF_ERROR(disk_->AfterFlush(round_.version, [&]() -> Status {
    for (Removal& removal : round_.emptied) {
      // The older files must be gone permanently before the drops of their records are.
      if (removal.entry.has_drops)
        RETURN_IF_ERROR(options_->files->SyncDirectory(directory_->segments()));
      {
        const CheckedLock lock(&mutex_);
        just_removed_.push_front(removal.entry.id);
        if (just_removed_.size() > kMaxJustRemoved) just_removed_.pop_back();
      }
      // A missing segment may have a file, whose header is damaged.
      const bool is_listed = removal.has_file || segments_->IsMissing(removal.entry.id);
      if (!is_listed || RemoveFileOf(&removal)) removed.push_back(removal.entry.id);
    }
    return OkStatus();
  }));
  round_.emptied.clear();
  merging_.plan_at = {};
  // A file that came back after a crash, and that the index did not know, would cost a rebuild.
  RETURN_IF_ERROR(options_->files->SyncDirectory(directory_->segments()));
  return disk_->ChangeIndex(round_.version, [&](Index* index) {
    IndexUpdate update(index);
    for (const SegmentId id : removed) update.DeleteSegment(id);
    return index->Apply(&update);
  });
}

// Requires: the index cannot be replaced meanwhile. The last descriptor of a file frees its blocks,
// which takes long: this thread keeps one until the name is gone.
bool Reclaimer::RemoveFileOf(Removal* removal) {
  INVARIANT(removal->step == RemovalStep::kRemoveEntries ||
            removal->step == RemovalStep::kRemoveFile);
  const SegmentId id = removal->entry.id;
  const std::optional<SegmentEntry> entry = segments_->Find(id);
  if (!entry) return false;
  segments_->Remove(id);
  synced_ends_->Forget(id);
  const Status status = options_->files->Remove(directory_->SegmentPath(id));
  if (!status.ok() && status.code() != StatusCode::kNotFound) {
    LogError("{}: expired segment {} cannot be removed: {}", directory_->path, id,
             ToString(status));
    if (removal->has_file) {
      segments_->Add(*entry, removal->search.reader);
    } else {
      segments_->AddMissing(*entry);
    }
    return false;
  }
  removal->search.heads.reset();
  removal->search.reader.reset();
  if (!removal->has_file) {
    LogInfo("segment {}: no longer counts as missing, because none of its records is needed", id);
  } else if (removal->reason == DropReason::kExpired) {
    ++expired_;
    LogInfo("segment {}: expired and removed", id);
  } else if (removal->reason == DropReason::kMerge) {
    ++merged_;
    LogInfo("segment {}: merged and removed", id);
  } else {
    ++for_space_;
    LogWarning("segment {}: removed before its ttl, to free disk space", id);
  }
  return true;
}

// The next round begins anew. If the index has no space even to forget entries, an expired file
// goes first: nothing of it is served anyway, and its entries follow later (NoteFileless).
void Reclaimer::AbandonRound(const Status& status) {
  Round round = std::exchange(round_, {});
  if (status.code() == StatusCode::kAborted) return;
  LogError("{}: the removal of expired data is interrupted: {}", directory_->path,
           ToString(status));
  if (status.code() != StatusCode::kResourceExhausted) return;
  if (!round.waiting.empty() && round.waiting.front().step == RemovalStep::kRemoveEntries) {
    round.emptied.push_back(std::move(round.waiting.front()));
  }
  index_->WhileAt(round.version, [&] {
    for (Removal& removal : round.emptied) {
      if (removal.has_file && removal.reason == DropReason::kExpired) RemoveFileOf(&removal);
    }
    (void)options_->files->SyncDirectory(
        directory_->segments());  // a file that returns expires again
  });
}

}  // namespace carillon
