// Frees dead records and replaced progress (merge_plan.h). A merge takes the steps of
// disk_expire.cc, and disk_extend.cc saves its live records.
#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/model/progress_key.h"
#include "base/process/log.h"
#include "storage/planned_write.h"

namespace carillon {
namespace {

constexpr auto kRetryMergeAfter = std::chrono::minutes(10);
constexpr auto kPlanMergeEvery = std::chrono::seconds(30);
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

bool Disk::MergesProgress() const {
  return options_.merges_progress && options_.merges_progress();
}

bool Disk::MergesDeadBytes() const {
  return options_.merges_dead_bytes && options_.merges_dead_bytes();
}

bool Disk::IsMerging() const {
  if (!expiry_.waiting.empty()) return expiry_.waiting.front().reason == DropReason::kMerge;
  const std::scoped_lock lock(unpunched_mutex_);
  return expiry_.emptied.empty() && (merging_.survey || !unpunched_.empty());
}

std::uint64_t Disk::MergeTime() const {
  const std::scoped_lock lock(merge_clock_mutex_);
  return merge_clock_.TimeAt(NowSeconds());
}

// Requires: `item` never expires.
std::uint32_t Disk::ClassWithoutTtl(const WriteRequest& request, const PlannedItem& item) const {
  bool is_progress = false;
  if (const std::optional<ChunkWrite>& chunk = request.chunk) {
    // A removal must outlive the record that it has punched out, so it follows it into class 0.
    const bool removes_from_class_0 = chunk->value.size() == 0 && item.repairs &&
                                      segments_.TtlClassOf(item.repaired.segment) == 0U;
    is_progress = IsProgressKey(chunk->bucket, chunk->key) && !removes_from_class_0;
  } else if (request.commit) {
    const Commit& commit = request.commit->commit;
    is_progress =
        !commit.chunks.empty() && std::ranges::all_of(commit.chunks, [&](const auto& one) {
          return IsProgressKey(commit.bucket, one.key);
        });
  }
  return is_progress && MergesProgress() ? kProgressClass : 0;
}

bool Disk::OffersRemovalsOf(SegmentId segment) const {
  if (!MergesProgress()) return true;
  const std::optional<SegmentEntry> entry = segments_.Find(segment);
  return entry && entry->created + kOfferRemovalsSeconds > MergeTime();
}

bool Disk::IsWithheld(const ParsedIndexKey& key, const ChunkEntry& entry) const {
  return entry.IsRemoval() && entry.expire_at == 0 && IsProgressKey(key.bucket, key.key) &&
         !OffersRemovalsOf(entry.location.segment);
}

// An entry is withheld together with its removal: alone, it would bring the version back.
StatusOr<bool> Disk::IsWithheld(const Index& index, const ParsedIndexKey& key,
                                const ManifestEntry& entry) const {
  if (entry.expire_at != 0 || !IsProgressKey(key.bucket, key.key)) return false;
  if (IsRemoval(key.key)) return !OffersRemovalsOf(entry.segment);
  const IndexUpdate lookup(&index, nullptr, IndexUpdate::Purpose::kLookAhead);
  ASSIGN_OR_RETURN(const auto removal,
                   lookup.FindLine(key.partition, key.bucket, RemovalOf(key.key)));
  return removal && !OffersRemovalsOf(removal->segment);
}

// One step of the sum for MergeRules::old_progress. False: the sum is complete, or has failed.
bool Disk::MeasureOldProgress() {
  if (merging_.unmeasured_partitions == 0) return false;
  const PartitionId partition(static_cast<std::uint16_t>(--merging_.unmeasured_partitions));
  const StatusOr<BytesBySegment> measured =
      WithIndex([&](const Index& index) { return MeasureProgress(index, partition); });
  if (!measured.ok()) {
    LogWarning("{}: cannot measure the stored progress of followers: {}", directory_.path,
               ToString(measured.status()));
    return false;
  }
  for (const auto& [segment, bytes] : *measured) {
    if (segments_.TtlClassOf(segment) == 0U) merging_.rules.old_progress[segment] += bytes;
  }
  return true;
}

std::uint64_t Disk::StoredBytesOfAll() const {
  const SegmentTable::Totals totals = segments_.totals();
  std::uint64_t bytes = totals.sealed_bytes;
  for (const auto& [id, written] : totals.unsealed) bytes += written;
  return bytes - std::min(bytes, (totals.segments * kSegmentHeaderBytes) + hole_bytes_);
}

// 0 while they are less than a fiftieth of the disk's bytes: a survey reads the whole index.
std::uint64_t Disk::DiedBytesToSurvey() const {
  const std::uint64_t died = died_bytes_;
  return died > options_.min_merge_bytes / 4 && died > StoredBytesOfAll() / 50 ? died : 0;
}

// 0 while the clock has not settled.
std::uint64_t Disk::SurelyExpiredTo() const {
  return expiry_.planned_at - std::min(expiry_.planned_at, options_.expiry_grace_seconds);
}

// False: no survey is due, or it has failed.
bool Disk::SurveyStep() {
  std::optional<SpaceSurvey>& survey = merging_.survey;
  const Instant steady = options_.clock->Now();
  const std::uint64_t now = NowSeconds();
  if (!survey) {
    if (!MergesDeadBytes() || !merging_.schedule.IsDue(steady, now, DiedBytesToSurvey()))
      return false;
    merging_.schedule.Begin(steady, now);
    merge_pending_ = true;
    died_bytes_ = 0;
  } else if (survey->is_done()) {
    merging_.rules.waste = survey->Finish(&segments_);
    survey.reset();
    merging_.schedule.End(steady);
    merging_.plan_at = {};
    return true;
  }
  const StatusOr<bool> stepped = WithIndex([&](const Index& index) -> StatusOr<bool> {
    if (survey) {
      RETURN_IF_ERROR(survey->Step(index, *ttl_changes()));
    } else {
      ASSIGN_OR_RETURN(survey, SpaceSurvey::Begin(index, SurelyExpiredTo()));
    }
    return true;
  });
  if (stepped.ok()) return true;
  LogWarning("{}: cannot measure the dead bytes of the segments: {}", directory_.path,
             ToString(stepped.status()));
  survey.reset();
  merging_.schedule = {};
  return false;
}

// Forgets the segments that are gone, and gives the rest to stats and to the scrub.
void Disk::PublishWaste() {
  const auto is_gone = [this](const auto& one) { return !segments_.IsHere(one.first); };
  std::erase_if(merging_.rules.old_progress, is_gone);
  std::erase_if(merging_.rules.waste, is_gone);
  SegmentWaste sum;
  std::set<SegmentId> with_dead_chunks;
  for (const auto& [id, waste] : merging_.rules.waste) {
    sum.dead_bytes += waste.dead_bytes;
    sum.hole_bytes += waste.hole_bytes;
    if (waste.has_dead_chunks && segments_.TtlClassOf(id) != kProgressClass)
      with_dead_chunks.insert(id);
  }
  dead_bytes_ = sum.dead_bytes;
  hole_bytes_ = sum.hole_bytes;
  const std::scoped_lock lock(scrub_mutex_);
  // Those segments may hold deleted bytes, which only the scrub erases.
  if (!std::ranges::includes(with_dead_chunks_, with_dead_chunks)) scrub_round_left_ = 0;
  with_dead_chunks_ = std::move(with_dead_chunks);
}

MergePlan Disk::ChooseMerge() {
  MergeRules& rules = merging_.rules;
  const Instant steady = options_.clock->Now();
  const bool is_due = steady >= merging_.plan_at;
  if (is_due) {
    merging_.plan_at = steady + kPlanMergeEvery;
    PublishWaste();
  }
  const StatusOr<DiskSpace> space = options_.files->Space(directory_.path);
  if (!space.ok()) return {};
  PublishDamage();
  if (steady >= merging_.retry_at) rules.postponed.clear();
  rules.now_seconds = NowSeconds();
  rules.merge_time = MergeTime();
  rules.min_dead_bytes = options_.min_merge_bytes;
  rules.free_bytes = space->free_bytes;
  if (rules.old_progress.empty() && ((rules.waste.empty() && rules.repaired.empty()) || !is_due)) {
    return PlanMerge(segments_.EntriesOf(kProgressClass), rules);
  }
  std::vector<SegmentEntry> segments = segments_.Entries();
  SegmentTable::Totals totals = segments_.totals();
  for (SegmentEntry& segment : segments) {
    if (!segment.sealed) segment.bytes = totals.unsealed[segment.id];
  }
  if (!space_.full()) return PlanMerge(segments, rules);
  // A merge is how a full disk gets space back, so the copy and its index get the ballast.
  rules.free_bytes += space_.Reserve(*space);
  const MergePlan plan = PlanMerge(segments, rules);
  if (plan.merge && plan.merge->ttl_class != kProgressClass) space_.HandleNoSpace();
  return plan;
}

bool Disk::PlanMerging(bool knows_time) {
  const std::uint64_t now = NowSeconds();
  if (knows_time) ForgetSealsIfDue(now);
  if (!MergesProgress() && !MergesDeadBytes()) return false;
  {
    const bool is_node_down = options_.is_node_down && options_.is_node_down();
    const std::scoped_lock lock(merge_clock_mutex_);
    merge_clock_.Advance(now, is_node_down);
  }
  if (!expiry_.waiting.empty()) return false;
  if (merging_.version != expiry_.version) {
    merging_ = {.version = expiry_.version,
                .unmeasured_partitions = MergesProgress() ? 1U << expiry_.version.second : 0,
                .seals_checked_at = merging_.seals_checked_at};
  }
  merging_.rules.knows_time = knows_time;
  if (merging_.survey && !space_.full() &&
      merging_.schedule.MustPause(options_.clock->Now(), merging_.survey->entries_read(),
                                  DiedBytesToSurvey())) {
    return false;
  }
  if (MeasureOldProgress() || DamageStep() || SurveyStep()) return true;
  const MergePlan plan = ChooseMerge();
  segment_to_seal_ = plan.seal.value_or(SegmentId(0)).value();
  // Below level 8 the first survey is still to come.
  merge_pending_ = plan.merge || !MergesDeadBytes() || plan.seal || merging_.schedule.is_wanted();
  if (plan.merge || plan.seal) merging_.plan_at = {};
  if (!plan.merge) return false;
  BeginMerge({.entry = *plan.merge,
              .reason = DropReason::kMerge,
              .forgets_progress = plan.forgets_progress && MergesProgress()});
  return true;
}

void Disk::BeginMerge(Doomed doomed) {
  // If the segment is still there at the next plan, its merge has failed.
  if (merging_.rules.postponed.empty())
    merging_.retry_at = options_.clock->Now() + kRetryMergeAfter;
  merging_.rules.postponed.insert(doomed.entry.id);
  expiry_.waiting.push_back(std::move(doomed));
}

void Disk::ForgetSealsIfDue(std::uint64_t now) {
  if (now / kForgetSealsEverySeconds == merging_.seals_checked_at / kForgetSealsEverySeconds)
    return;
  merging_.seals_checked_at = now;
  // A failure has closed the index for writes, and is reported as that.
  (void)ChangeIndex(expiry_.version, [&]() -> Status {
    ASSIGN_OR_RETURN(const std::vector<WriterSeal> seals, index_->Seals());
    IndexUpdate update(index_.get());
    for (const WriterSeal& seal : ObsoleteSeals(seals, now)) update.DeleteSeal(seal);
    return update.empty() ? OkStatus() : index_->Apply(&update);
  });
}

}  // namespace carillon
