// Frees the records that never expire but have been replaced (merge_plan.h). A merge takes the
// steps of disk_expire.cc, and disk_extend.cc saves its live records.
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

bool Disk::IsMerging() const {
  return !expiry_.waiting.empty() && expiry_.waiting.front().reason == DropReason::kMerge;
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
  if (merging_.version != expiry_.version) {
    merging_.version = expiry_.version;
    merging_.unmeasured_partitions = 1U << expiry_.version.second;
    merging_.old_progress.clear();
  }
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
    if (segments_.TtlClassOf(segment) == 0U) merging_.old_progress[segment] += bytes;
  }
  return true;
}

bool Disk::PlanMerging(bool knows_time) {
  const std::uint64_t now = NowSeconds();
  if (knows_time) ForgetSealsIfDue(now);
  if (!MergesProgress()) return false;
  {
    const bool is_node_down = options_.is_node_down && options_.is_node_down();
    const std::scoped_lock lock(merge_clock_mutex_);
    merge_clock_.Advance(now, is_node_down);
  }
  if (!knows_time || !expiry_.waiting.empty()) return false;
  if (MeasureOldProgress()) return true;
  std::erase_if(merging_.old_progress, [&](const auto& one) { return !segments_.Find(one.first); });
  const MergePlan plan = PlanMerge(
      merging_.old_progress.empty() ? segments_.EntriesOf(kProgressClass) : segments_.Entries(),
      {.now_seconds = now, .merge_time = MergeTime(), .old_progress = merging_.old_progress});
  seals_class_0_ = plan.seals_class_0;
  // The removal of a segment would also remove the record of a loss in it.
  if (!plan.merge || !Losses().empty()) return false;
  const Instant steady = options_.clock->Now();
  if (plan.merge->id == merging_.tried && steady < merging_.tried_at + kRetryMergeAfter) {
    return false;
  }
  merging_.tried = plan.merge->id;
  merging_.tried_at = steady;
  // The copy of a segment of events must not take the last free bytes.
  const StatusOr<DiskSpace> space = options_.files->Space(directory_.path);
  if (plan.merge->ttl_class == 0 && (!space.ok() || space->free_bytes / 2 < plan.merge->bytes)) {
    return false;
  }
  expiry_.waiting.push_back({.entry = *plan.merge, .reason = DropReason::kMerge});
  return true;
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
