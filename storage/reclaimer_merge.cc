// Decides when a merge frees dead records, replaced progress, or repaired damage (merge_plan.h).
#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/model/progress_key.h"
#include "base/process/log.h"
#include "storage/disk.h"

namespace carillon {
namespace {

constexpr auto kRetryMergeAfter = std::chrono::minutes(10);
constexpr auto kPlanMergeEvery = std::chrono::seconds(30);
constexpr auto kExamineDamageEvery = std::chrono::seconds(5);
constexpr int kRestPerExamination = 10;
constexpr auto kSurveyLowDiskEvery = std::chrono::hours(1);
constexpr std::uint64_t kForgetSealsEverySeconds = 86'400;

using BytesBySegment = std::map<SegmentId, std::uint64_t>;

// Estimates the bytes of progress from the manifest entries of one partition. The chunks lie in
// other partitions, but a node holds as many of those, in segments of the same age.
StatusOr<BytesBySegment> MeasureProgress(const Index& index, PartitionId partition) {
  constexpr std::uint64_t kBytesPerEntry = 200;  // of its commit, and of its chunk's head
  BytesBySegment bytes;
  const auto cursor = index.entries().NewCursor(Family::kManifests);
  for (const ProgressKind& kind : kProgressKinds) {
    for (cursor->SeekWithin(EpochPrefix(partition, kind.bucket, Epoch(1)),
                            EpochPrefix(partition, kind.bucket, Epoch(kMaxEpoch)));
         cursor->Valid(); cursor->Next()) {
      ChunkKey key;
      RETURN_IF_ERROR(ParseChunkIndexKey(cursor->key(), &key));
      if (!IsProgressKey(kind.bucket, key)) continue;
      ASSIGN_OR_RETURN(const ManifestEntry entry, DecodeManifestEntry(key, cursor->value()));
      bytes[entry.segment] += kBytesPerEntry + entry.info.value_bytes;
    }
    RETURN_IF_ERROR(cursor->status());
  }
  return bytes;
}

}  // namespace

std::uint64_t Reclaimer::MergeTime() const {
  const std::uint64_t now = NowSeconds();
  const CheckedLock lock(&mutex_);
  return merge_clock_.TimeAt(now);
}

void Reclaimer::AddStats(StoreStats* stats) const {
  const std::uint64_t stored = StoredBytesOfAll();
  stats->segments_expired = expired_;
  stats->segments_dropped_for_space = for_space_;
  stats->dead_bytes = std::min(stored, dead_bytes_.load());
  stats->live_bytes = stored - stats->dead_bytes;
  stats->merge_pending = DiedBytesToSurvey() > 0 || merge_pending_;
  stats->segments_merged = merged_;
  stats->merged_bytes = merged_bytes_;
  DiskUse& use = stats->use[directory_->path];
  use.stored_bytes = stored;
  use.dead_bytes = stats->dead_bytes;
  use.is_merging = stats->merge_pending;
  if (!is_low_) return;
  const CheckedLock lock(&mutex_);
  use.buckets = buckets_;
}

// One step of the sum for MergeRules::old_progress. False: the sum is complete, or has failed.
bool Reclaimer::MeasureOldProgress() {
  if (merging_.unmeasured_partitions == 0) return false;
  const PartitionId partition(static_cast<std::uint16_t>(--merging_.unmeasured_partitions));
  const StatusOr<BytesBySegment> measured =
      index_->Read([&](const Index& index) { return MeasureProgress(index, partition); });
  if (!measured.ok()) {
    LogWarning("{}: cannot measure the stored progress of followers: {}", directory_->path,
               ToString(measured.status()));
    return false;
  }
  for (const auto& [segment, bytes] : *measured) {
    if (segments_->TtlClassOf(segment) == 0U) merging_.rules.old_progress[segment] += bytes;
  }
  return true;
}

std::uint64_t Reclaimer::StoredBytesOfAll() const {
  const SegmentTable::Totals totals = segments_->totals();
  std::uint64_t bytes = totals.sealed_bytes;
  for (const auto& [id, written] : totals.unsealed) bytes += written;
  return bytes - std::min(bytes, (totals.segments * kSegmentHeaderBytes) + hole_bytes_);
}

// 0 while they are too few for a survey, which reads the whole index: less than a fiftieth of the
// disk's bytes, unless it is short of space.
std::uint64_t Reclaimer::DiedBytesToSurvey() const {
  const std::uint64_t died = died_bytes_;
  if (died <= options_->min_merge_bytes / 4) return 0;
  return is_short_ || died > StoredBytesOfAll() / 50 ? died : 0;
}

// 0 while the clock has not settled.
std::uint64_t Reclaimer::SurelyExpiredTo() const {
  return round_.planned_at - std::min(round_.planned_at, options_->expiry_grace_seconds);
}

// On a disk that is nearly full, expired records are worth finding, and `ring status` shows the
// sizes of the buckets.
bool Reclaimer::IsSurveyOutdated() const {
  const Surveyed& last = merging_.surveyed;
  const std::uint64_t written = disk_->appended_bytes() - merged_bytes_ - last.written_bytes;
  return is_low_ &&
         (options_->clock->Now() >= last.at + kSurveyLowDiskEvery ||
          written > StoredBytesOfAll() / 50 || *disk_->ttl_changes() != last.ttl_changes);
}

// False: no survey is due, or it has failed.
bool Reclaimer::SurveyStep() {
  std::optional<SpaceSurvey>& survey = merging_.survey;
  const Instant steady = options_->clock->Now();
  const std::uint64_t now = NowSeconds();
  if (!survey) {
    if (IsSurveyOutdated()) merging_.schedule.Outdate();
    const std::uint64_t died = DiedBytesToSurvey();
    if (!merging_.schedule.IsDue(steady, now, died, merging_.rules.room_percent == 0)) return false;
    merging_.schedule.Begin(steady, now);
    merging_.surveyed = {.at = steady,
                         .written_bytes = disk_->appended_bytes() - merged_bytes_,
                         .ttl_changes = *disk_->ttl_changes()};
    if (died > 0) merging_.knows_waste = false;
    merge_pending_ = true;
    died_bytes_ = 0;
  } else if (survey->is_done()) {
    merging_.rules.waste = survey->Finish(segments_, frees_holes_);
    {
      const CheckedLock lock(&mutex_);
      buckets_ = survey->buckets();
    }
    survey.reset();
    merging_.schedule.End(steady);
    merging_.surveyed.at = steady;
    if (!std::exchange(merging_.knows_waste, true)) merging_.has_new_waste = true;
    merging_.plan_at = {};
    return true;
  }
  const StatusOr<bool> stepped = index_->Read([&](const Index& index) -> StatusOr<bool> {
    if (survey) {
      RETURN_IF_ERROR(survey->Step(index, *disk_->ttl_changes()));
    } else {
      ASSIGN_OR_RETURN(survey, SpaceSurvey::Begin(index, SurelyExpiredTo(), now));
    }
    return true;
  });
  if (stepped.ok()) return true;
  LogWarning("{}: cannot measure the dead bytes of the segments: {}", directory_->path,
             ToString(stepped.status()));
  survey.reset();
  merging_.schedule = {};
  return false;
}

// Forgets the segments that are gone, and gives the rest to stats and to the scrub.
void Reclaimer::PublishWaste() {
  const auto is_gone = [this](const auto& one) { return !segments_->IsHere(one.first); };
  std::erase_if(merging_.rules.old_progress, is_gone);
  std::erase_if(merging_.rules.waste, is_gone);
  SegmentWaste sum;
  std::set<SegmentId> with_dead_chunks;
  for (const auto& [id, waste] : merging_.rules.waste) {
    sum.dead_bytes += waste.dead_bytes;
    sum.hole_bytes += waste.hole_bytes;
    if (waste.has_dead_chunks && segments_->TtlClassOf(id) != kProgressClass)
      with_dead_chunks.insert(id);
  }
  dead_bytes_ = sum.dead_bytes;
  hole_bytes_ = sum.hole_bytes;
  scrubber_->SetSegmentsWithDeadChunks(std::move(with_dead_chunks));
}

// Examines one damaged segment. False: none is due.
bool Reclaimer::DamageStep() {
  const Instant began = options_->clock->Now();
  if (began < merging_.examine_at) return false;
  const std::optional<SegmentId> id = damage_->NextDamaged(merging_.examine_from);
  if (!id) {
    merging_.examine_from = SegmentId(0);
    merging_.examine_at = began + kExamineDamageEvery +
                          (kRestPerExamination * std::exchange(merging_.examined_for, {}));
    return false;
  }
  merging_.examine_from = SegmentId(id->value() + 1);
  if (const Status status = ExamineDamage(*id); !status.ok()) {
    LogWarning("{}: cannot examine the damage of segment {}: {}", directory_->path, *id,
               ToString(status));
  }
  merging_.examined_for += options_->clock->Now() - began;
  return true;
}

// Ends the damage of a segment if it is repaired, or adds the work for that to the round.
Status Reclaimer::ExamineDamage(SegmentId id) {
  const Disk::DamageQuery query{.partition_bits = round_.version.partition_bits,
                                .expired_to = SurelyExpiredTo(),
                                .may_merge = !merging_.rules.postponed.contains(id)};
  ASSIGN_OR_RETURN(auto repaired, disk_->FindRepaired(id, query));
  if (!repaired) return OkStatus();
  if (!repaired->to_merge) {
    merging_.plan_at = {};
    return disk_->EndDamage(round_.version, repaired->ranges);
  }
  const bool has_file = !repaired->ranges.empty();
  // Replaced progress must not be written again: it would outlive its removal.
  BeginMerge({.entry = *repaired->to_merge,
              .reason = DropReason::kMerge,
              .forgets_progress = true,
              .has_file = has_file,
              .damage = std::move(repaired->ranges)});
  return OkStatus();
}

void Reclaimer::UpdateMergeRules(const DiskSpace& space, bool knows_time) {
  const bool is_node_down = options_->is_node_down && options_->is_node_down();
  const std::uint64_t now = NowSeconds();
  {
    const CheckedLock lock(&mutex_);
    merge_clock_.Advance(now, is_node_down);
  }
  if (merging_.version != round_.version) {
    const std::uint32_t partitions = 1U << round_.version.partition_bits;
    merging_ = {.version = round_.version, .unmeasured_partitions = partitions};
  }
  const DiskShortage shortage = space_->shortage();
  const bool lacks_bytes = shortage == DiskShortage::kBytes || shortage == DiskShortage::kQuota;
  const std::uint64_t limit =
      std::max(space_->KeptBytes(space), ShareOf(space, options_->watermark_free));
  const std::uint64_t room = lacks_bytes ? 0 : RoomPercent(space, limit);
  if (room < merging_.rules.room_percent) merging_.plan_at = {};
  merging_.rules.room_percent = room;
  merging_.rules.knows_time = knows_time;
  is_short_ = room < 100;
  is_low_ = lacks_bytes || RoomPercent(space, space_->KeptBytes(space)) < 100;
}

MergePlan Reclaimer::ChooseMerge(const DiskSpace& space) {
  const MergePlan plan = LookForMerge(space);
  if (plan.merge || plan.seal) merging_.plan_at = {};
  return plan;
}

MergePlan Reclaimer::LookForMerge(const DiskSpace& space) {
  MergeRules& rules = merging_.rules;
  const Instant steady = options_->clock->Now();
  const bool is_due = steady >= merging_.plan_at;
  if (is_due) {
    merging_.plan_at = steady + kPlanMergeEvery;
    PublishWaste();
  }
  damage_->FillIn(&rules);
  if (steady >= merging_.retry_at) rules.postponed.clear();
  // With a watermark, the dead bytes that stay would cost live events.
  if (steady >= merging_.period_end || options_->watermark_free > 0 ||
      merged_bytes_ == merging_.copied_before) {
    merging_.period_end = steady + kCopyPeriod;
    merging_.copied_before = merged_bytes_;
  }
  rules.recent_copies = merged_bytes_ - merging_.copied_before;
  rules.now_seconds = NowSeconds();
  rules.merge_time = MergeTime();
  rules.min_dead_bytes = options_->min_merge_bytes;
  rules.free_bytes = space.free_bytes;
  if (rules.old_progress.empty() && ((rules.waste.empty() && rules.repaired.empty()) || !is_due)) {
    return PlanMerge(segments_->EntriesOf(kProgressClass), rules);
  }
  std::vector<SegmentEntry> segments = segments_->Entries();
  SegmentTable::Totals totals = segments_->totals();
  for (SegmentEntry& segment : segments) {
    if (!segment.sealed) segment.bytes = totals.unsealed[segment.id];
  }
  if (!space_->full()) return PlanMerge(segments, rules);
  // A merge is how a full disk gets space back, so the copy and its index get the ballast.
  rules.free_bytes += space_->Reserve(space);
  const MergePlan plan = PlanMerge(segments, rules);
  if (plan.merge && plan.merge->ttl_class != kProgressClass) space_->ReleaseBallast();
  return plan;
}

// `is_urgent`: the disk is nearly full, or an early removal waits, so a survey does not pause.
bool Reclaimer::PlanMerging(const DiskSpace& space, bool is_urgent) {
  if (merging_.survey && !is_urgent &&
      merging_.schedule.MustPause(options_->clock->Now(), merging_.survey->entries_read(),
                                  DiedBytesToSurvey())) {
    return false;
  }
  if (MeasureOldProgress() || DamageStep() || SurveyStep()) return true;
  const MergePlan plan = ChooseMerge(space);
  segment_to_seal_ = plan.seal.value_or(SegmentId(0)).value();
  merge_pending_ = plan.merge || plan.seal || merging_.schedule.is_wanted();
  if (!plan.merge) return false;
  BeginMerge({.entry = *plan.merge,
              .reason = DropReason::kMerge,
              .forgets_progress = plan.forgets_progress});
  return true;
}

void Reclaimer::BeginMerge(Removal removal) {
  // If the segment is still there at the next plan, its merge has failed.
  if (merging_.rules.postponed.empty())
    merging_.retry_at = options_->clock->Now() + kRetryMergeAfter;
  merging_.rules.postponed.insert(removal.entry.id);
  round_.waiting.push_back(std::move(removal));
}

void Reclaimer::ForgetSealsIfDue() {
  const std::uint64_t now = NowSeconds();
  if (now / kForgetSealsEverySeconds == seals_checked_at_ / kForgetSealsEverySeconds) return;
  seals_checked_at_ = now;
  // A failure has closed the index for writes, and is reported as that.
  (void)disk_->ChangeIndex(round_.version, [&](Index* index) -> Status {
    ASSIGN_OR_RETURN(const std::vector<WriterSeal> seals, index->Seals());
    IndexUpdate update(index);
    for (const WriterSeal& seal : ObsoleteSeals(seals, now)) update.DeleteSeal(seal);
    return update.empty() ? OkStatus() : index->Apply(&update);
  });
}

}  // namespace carillon
