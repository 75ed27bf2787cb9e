// Removes segments beside the writes, in steps of which each may be the last before a crash:
//
//   0. The records that a longer ttl has extended are written again (disk_extend.cc). So are
//      the live records of a segment that is merged (disk_merge.cc).
//   1. The index marks the segment as doomed (IsDoomed).
//   2. The entries leave the index, a few hundred at a time, together with their digests.
//   3. The index marks the segment as emptied (IsEmptied).
//   4. The index is flushed, and the file is removed.
//   5. The index forgets the segment.
//
// After a start, a marked segment is removed, and its file is no loss if it is gone. Only the
// changes of the index hold write_mutex_. Whatever waits for the disk runs without it.
#include <algorithm>
#include <utility>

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

// Whoever waits gets write_mutex_ next, though its holder asks for it again at once.
std::unique_lock<std::mutex> Disk::LockWrites() {
  const std::scoped_lock turn(write_turn_mutex_);
  return std::unique_lock(write_mutex_);
}

// Requires: index_mutex_.
Status Disk::CheckVersion(const IndexVersion& version) const {
  if (closed_.ok() && Writable().ok() && version == index_version()) return OkStatus();
  return MakeStatus(StatusCode::kAborted, "the index has failed, or was replaced");
}

// Runs `change` between two writes. ABORTED: it was not run.
Status Disk::ChangeIndex(const IndexVersion& version, const std::function<Status()>& change) {
  const std::unique_lock writing = LockWrites();
  const std::shared_lock lock(index_mutex_);
  RETURN_IF_ERROR(CheckVersion(version));
  Status status = change();
  KeepIndex(status);
  return status;
}

// A round ends with false even if more is due: a file system may count freed space late, and a plan
// that is made at once would remove too much for the watermark. Without one, merges go on at once.
bool Disk::Expire() {
  if (expiry_.waiting.empty() && expiry_.emptied.empty()) {
    std::shared_lock lock = LockIndex();
    const bool has_punched = CheckVersion(index_version()).ok() && PunchSome();
    lock.unlock();
    if (has_punched && options_.watermark_free > 0) return true;
    const bool knows_time = !options_.knows_time || options_.knows_time();
    return PlanExpiry(knows_time) &&
           (has_punched || PlanMerging(knows_time) || !expiry_.waiting.empty());
  }
  Status status;
  const std::uint64_t merged_before = merged_;
  // Saving takes space, so the files before it go first.
  if (expiry_.waiting.empty() || expiry_.emptied.size() >= kSegmentsPerFlush ||
      (!expiry_.emptied.empty() && !expiry_.waiting.front().is_saved)) {
    status = RemoveEmptied();
  } else {
    Doomed& doomed = expiry_.waiting.front();
    const StatusOr<bool> emptied = EmptyStep(&doomed);
    if (emptied.ok() && *emptied) {
      expiry_.emptied.push_back(std::move(doomed));
      expiry_.waiting.pop_front();
    } else if (!emptied.ok() && !doomed.begun) {  // it keeps no other segment from going
      LogError("{}: {} segment {} cannot be removed: {}", directory_.path,
               doomed.reason == DropReason::kExpired ? "expired" : "old", doomed.entry.id,
               ToString(emptied.status()));
      // After new damage, or with another index, the next attempt succeeds.
      const StatusCode code = emptied.status().code();
      if (!doomed.is_saved && code != StatusCode::kDataLoss && code != StatusCode::kAborted) {
        unsaved_.insert(doomed.entry.id);
      }
      expiry_.waiting.pop_front();
    } else if (doomed.stage == Doomed::Stage::kStays) {
      expiry_.waiting.pop_front();
    } else if (doomed.stage == Doomed::Stage::kPostponed) {
      while (!expiry_.waiting.empty() && expiry_.waiting.front().reason == DropReason::kSpace) {
        expiry_.waiting.pop_front();
      }
    } else {
      status = emptied.status();
    }
  }
  if (!status.ok()) AbandonExpiry(status);
  return !expiry_.waiting.empty() || !expiry_.emptied.empty() ||
         (merged_ != merged_before && options_.watermark_free == 0);
}

bool Disk::PlanExpiry(bool knows_time) {
  const RetentionRules rules{.expiry_grace_seconds = options_.expiry_grace_seconds,
                             .watermark_free = options_.watermark_free,
                             .knows_time = knows_time,
                             .unsaved = std::exchange(unsaved_, {}),
                             .eventless = eventless_};
  const std::shared_lock lock = LockIndex();
  expiry_.version = index_version();
  if (!CheckVersion(expiry_.version).ok()) return false;
  const auto space = options_.files->Space(directory_.path);
  if (!space.ok()) return false;
  const std::uint64_t now = NowSeconds();
  expiry_.planned_at = knows_time ? now : 0;
  if (fileless_.empty() && !IsRetentionDue(segments_.FirstToExpire(), now, *space, rules)) {
    return true;
  }
  for (const SegmentDrop& drop : PlanRetention(segments_.Entries(), now, *space, rules)) {
    const std::optional<SegmentEntry> entry = segments_.Find(drop.id);
    if (!entry) continue;
    INVARIANT(entry->sealed);
    const bool is_saved = drop.reason == DropReason::kSpace || ttl_changes()->empty();
    expiry_.waiting.push_back({.entry = *entry, .reason = drop.reason, .is_saved = is_saved});
    if (drop.reason == DropReason::kSpace)
      expiry_.waiting.back().stage = Doomed::Stage::kFindsEdges;
  }
  for (const SegmentEntry& entry : fileless_) {
    expiry_.waiting.push_back({.entry = entry, .has_file = false, .is_saved = true});
  }
  return true;
}

Status Disk::BeginToFindKeys(Doomed* doomed) {
  if (!doomed->has_file) {
    doomed->partitions_left = 1U << expiry_.version.second;
    return OkStatus();
  }
  ASSIGN_OR_RETURN(doomed->reader, segments_.Open(doomed->entry.id));
  doomed->heads.emplace(doomed->reader.get(), expiry_.version.second,
                        /*with_seals=*/doomed->reason == DropReason::kMerge && !doomed->is_saved);
  return OkStatus();
}

// A merge rests between its steps, so each one copies little.
std::size_t Disk::KeysPerStep(const Doomed& doomed) const {
  if (doomed.reason != DropReason::kMerge || doomed.is_saved) return options_.expiry_step_entries;
  const SegmentSummary& summary = doomed.entry.summary;
  return std::clamp<std::size_t>(summary.records * kBytesPerMergeStep / (summary.value_bytes + 1),
                                 1, options_.expiry_step_entries);
}

Status Disk::SaveStep(Doomed* doomed) {
  INVARIANT(!doomed->begun);  // saving finds the records through their entries
  if (!std::exchange(doomed->is_saving, true)) RETURN_IF_ERROR(BeginToFindKeys(doomed));
  if (doomed->keys.empty()) {
    ASSIGN_OR_RETURN(const bool more, FindKeys(doomed));
    doomed->is_saved = !more;
  }
  if (doomed->reason == DropReason::kSpace) {
    ASSIGN_OR_RETURN(const SegmentKeys kept, TakeKeptKeys(doomed));
    return SaveRecords(kept, *doomed);
  }
  SegmentKeys keys = TakeKeys(&doomed->keys, options_.expiry_step_entries);
  if (!doomed->ends.empty()) {
    std::erase_if(keys, [](const SegmentKey& key) {
      return std::holds_alternative<SegmentKey::Chunk>(key.name);
    });
  }
  return SaveRecords(keys, *doomed);
}

// True: the segment is emptied.
StatusOr<bool> Disk::EmptyStep(Doomed* doomed) {
  if (doomed->stage == Doomed::Stage::kFindsEdges) {
    RETURN_IF_ERROR(FindEdgesStep(doomed));
    return false;
  }
  if (!doomed->is_saved) {
    RETURN_IF_ERROR(SaveStep(doomed));
    return false;
  }
  if (!doomed->ends.empty()) {
    RETURN_IF_ERROR(EndDamage(doomed->ends));
    merging_.rules.postponed.erase(doomed->entry.id);
    doomed->stage = Doomed::Stage::kStays;
    return false;
  }
  if (!doomed->begun) {
    RETURN_IF_ERROR(BeginToFindKeys(doomed));
    doomed->begun = true;
    RETURN_IF_ERROR(MarkDoomed(doomed->entry));
  }
  if (doomed->keys.empty()) {
    ASSIGN_OR_RETURN(const bool more, FindKeys(doomed));
    if (!more) {
      RETURN_IF_ERROR(MarkEmptied(*doomed));
      return true;
    }
  }
  RETURN_IF_ERROR(
      RemoveKeys(TakeKeys(&doomed->keys, options_.expiry_step_entries), doomed->entry.id));
  return false;
}

// From the heads of the records. Only if they cannot all be read, the index is searched.
// False: all keys were found before.
StatusOr<bool> Disk::FindKeys(Doomed* doomed) {
  if (doomed->heads) {
    doomed->keys = doomed->heads->Next(KeysPerStep(*doomed));
    if (!doomed->keys.empty()) return true;
    if (!doomed->heads->HasRead(doomed->entry.summary.records)) {
      doomed->partitions_left = 1U << expiry_.version.second;
    }
    doomed->heads.reset();
  }
  if (doomed->partitions_left == 0) return false;
  const PartitionId partition(static_cast<std::uint16_t>(--doomed->partitions_left));
  ASSIGN_OR_RETURN(doomed->keys, WithIndex([&](const Index& index) {
                     return FindKeysOf(doomed->entry.id, index, partition);
                   }));
  return true;
}

// A trial without write_mutex_ brings the old blocks of the index into memory first.
Status Disk::RemoveKeys(const SegmentKeys& keys, SegmentId segment) {
  ASSIGN_OR_RETURN(const bool found, WithIndex([&](const Index& index) -> StatusOr<bool> {
                     IndexUpdate trial(&index, nullptr, IndexUpdate::Purpose::kLookAhead);
                     RETURN_IF_ERROR(RemoveFromIndex(keys, segment, &trial));
                     return !trial.empty();
                   }));
  if (!found) return OkStatus();
  return ChangeIndex(expiry_.version, [&]() -> Status {
    IndexUpdate update(index_.get());
    RETURN_IF_ERROR(RemoveFromIndex(keys, segment, &update));
    return index_->ApplyRemovals(&update);
  });
}

Status Disk::MarkDoomed(SegmentEntry entry) {
  entry.summary.forever = false;
  entry.summary.max_expire_at = 0;
  return ChangeIndex(expiry_.version, [&] {
    IndexUpdate update(index_.get());
    RegisterSegments(&update);  // or a later batch would replace the mark
    update.PutSegment(entry);
    return index_->Apply(&update);
  });
}

Status Disk::MarkEmptied(const Doomed& doomed) {
  INVARIANT(doomed.keys.empty() && !doomed.heads && doomed.partitions_left == 0);
  return ChangeIndex(expiry_.version, [&]() -> Status {
    SegmentEntry entry = doomed.entry;
    entry.summary = {};
    IndexUpdate update(index_.get());
    update.PutSegment(entry);
    {
      const std::scoped_lock lock(quarantine_mutex_);
      for (auto it = quarantine_.lower_bound({entry.id, 0});
           it != quarantine_.end() && it->first.first == entry.id; it = quarantine_.erase(it)) {
        update.DeleteQuarantine(entry.id, it->first.second);
      }
      for (auto it = ended_.lower_bound({entry.id, 0});
           it != ended_.end() && it->first.first == entry.id; it = ended_.erase(it)) {
        update.DeleteQuarantine(entry.id, it->first.second);
      }
    }
    RETURN_IF_ERROR(index_->Apply(&update));
    if (doomed.has_file) segments_.Update(entry);
    std::erase_if(fileless_, [&](const SegmentEntry& one) { return one.id == entry.id; });
    return OkStatus();
  });
}

Status Disk::RemoveEmptied() {
  std::vector<SegmentId> removed;
  {
    // Held until the files are gone: an index that is made anew meanwhile would know them again.
    const std::shared_lock lock = LockIndex();
    RETURN_IF_ERROR(CheckVersion(expiry_.version));
    const Status flushed = index_->Flush();
    KeepIndex(flushed);
    RETURN_IF_ERROR(flushed);
    for (Doomed& doomed : expiry_.emptied) {
      // The older files must be gone permanently before the drops of their records are.
      if (doomed.entry.has_drops)
        RETURN_IF_ERROR(options_.files->SyncDirectory(directory_.segments()));
      {
        const std::scoped_lock noting(just_removed_mutex_);
        just_removed_.push_front(doomed.entry.id);
        if (just_removed_.size() > kMaxJustRemoved) just_removed_.pop_back();
      }
      // A missing segment may have a file, whose header is damaged.
      const bool is_listed = doomed.has_file || segments_.IsMissing(doomed.entry.id);
      if (!is_listed || RemoveFileOf(&doomed)) removed.push_back(doomed.entry.id);
    }
  }
  expiry_.emptied.clear();
  merging_.plan_at = {};
  // A file that came back after a crash, and that the index did not know, would cost a rebuild.
  RETURN_IF_ERROR(options_.files->SyncDirectory(directory_.segments()));
  return ChangeIndex(expiry_.version, [&] {
    IndexUpdate update(index_.get());
    for (const SegmentId id : removed) update.DeleteSegment(id);
    return index_->Apply(&update);
  });
}

// Requires: index_mutex_. The last descriptor of a file frees its blocks, which takes long: this
// thread keeps one until the name is gone.
bool Disk::RemoveFileOf(Doomed* doomed) {
  INVARIANT(doomed->is_saved && doomed->begun);
  const SegmentId id = doomed->entry.id;
  const std::optional<SegmentEntry> entry = segments_.Find(id);
  if (!entry) return false;
  segments_.Remove(id);
  const Status status = options_.files->Remove(directory_.SegmentPath(id));
  if (!status.ok() && status.code() != StatusCode::kNotFound) {
    LogError("{}: expired segment {} cannot be removed: {}", directory_.path, id, ToString(status));
    if (doomed->has_file) {
      segments_.Add(*entry, doomed->reader);
    } else {
      segments_.AddMissing(*entry);
    }
    return false;
  }
  doomed->heads.reset();
  doomed->reader.reset();
  if (!doomed->has_file) {
    LogInfo("segment {}: no longer counts as missing, because none of its records is needed", id);
  } else if (doomed->reason == DropReason::kExpired) {
    ++expired_;
    LogInfo("segment {}: expired and removed", id);
  } else if (doomed->reason == DropReason::kMerge) {
    ++merged_;
    LogInfo("segment {}: merged and removed", id);
  } else {
    ++for_space_;
    LogWarning("segment {}: removed before its ttl, to free disk space", id);
  }
  return true;
}

// The next round begins anew. If the index has no space even to forget entries, an expired file
// goes first: nothing of it is served anyway, and its entries follow later (LoadLost).
void Disk::AbandonExpiry(const Status& status) {
  ExpiryRound round = std::exchange(expiry_, {});
  if (status.code() == StatusCode::kAborted) return;
  LogError("{}: the removal of expired data is interrupted: {}", directory_.path, ToString(status));
  if (status.code() != StatusCode::kResourceExhausted) return;
  const std::shared_lock lock = LockIndex();
  if (round.version != index_version()) return;
  if (!round.waiting.empty()) round.emptied.push_back(std::move(round.waiting.front()));
  for (Doomed& doomed : round.emptied) {
    if (doomed.begun && doomed.has_file && doomed.reason == DropReason::kExpired) {
      RemoveFileOf(&doomed);
    }
  }
  (void)options_.files->SyncDirectory(directory_.segments());  // a file that returns expires again
}

}  // namespace carillon
