// Ends damage that was repaired. The index is the proof: if it knows all records of a segment, and
// no live entry points into the damage, nothing there is needed any more.
//
//   * A missing segment is merged without its file, and forgotten.
//   * A quarantined range is marked (kEnded), and its segment is merged when merge_plan.h allows.
//     If the range may have held manifest entries or claims, they are first written again from the
//     index.
//
// The index proves nothing about records that it never had (kNotIndexed, or a segment that went
// missing before it was sealed). Those losses stay until an admin accepts them.
#include <algorithm>
#include <utility>

#include "base/process/log.h"
#include "storage/disk.h"

namespace carillon {
namespace {

constexpr std::size_t kLossesPerUpdate = 2000;

}  // namespace

Status Disk::EndDamage(const IndexVersion& version, const std::vector<QuarantineEntry>& ranges) {
  RETURN_IF_ERROR(ChangeIndex(version, [&](Index* index) {
    IndexUpdate update(index);
    for (const QuarantineEntry& range : ranges) damage_.End(range, &update);
    return index->Apply(&update);
  }));
  LogInfo("segment {}: no record is needed from its damaged bytes any more",
          ranges.front().segment);
  return OkStatus();
}

// A drop takes the entries that prove a loss, so a mark must take their place first.
// Requires: write_mutex_.
Status Disk::KeepLossesOf(PartitionId partition, const std::string& bucket) {
  if (segments_.missing() == 0) return OkStatus();
  IndexUpdate update(index_.get());
  std::vector<QuarantineEntry> marks;
  for (const SegmentEntry& segment : segments_.Missing()) {
    if (!segment.sealed) continue;
    ASSIGN_OR_RETURN(const auto lost,
                     ListSeconds(*index_.get(), partition, bucket, {SecondsOfSegment(segment)}, 1,
                                 EntriesIn(segment.id)));
    if (lost.empty()) continue;
    QuarantineEntry& mark = marks.emplace_back();
    mark.segment = segment.id;
    mark.reason = fmt::format("{}its records were dropped before their repair", kNotIndexed);
    update.PutQuarantine(mark);
  }
  if (marks.empty()) return OkStatus();
  Status kept = index_->Apply(&update);
  if (kept.ok()) kept = index_->Flush();
  if (kept.code() != StatusCode::kDataLoss) KeepIndex(kept);
  RETURN_IF_ERROR(kept);
  for (const QuarantineEntry& mark : marks) damage_.AddStored(mark);
  return OkStatus();
}

Disk::EntryFilter Disk::EntriesIn(SegmentId segment) {
  return {.chunk = [segment](const ChunkEntry& entry) { return entry.location.segment == segment; },
          .line = [segment](const ManifestEntry& entry) { return entry.segment == segment; }};
}

// Whether a live entry points into `ranges` of a segment, or anywhere into a missing one.
StatusOr<bool> Disk::IsNeeded(const SegmentEntry& segment,
                              const std::vector<QuarantineEntry>& ranges,
                              const DamageQuery& query) const {
  std::vector<EpochRange> seconds = {SecondsOfSegment(segment)};
  EntryFilter filter = EntriesIn(segment.id);
  filter.expired_to = query.expired_to;
  if (!segments_.IsMissing(segment.id)) {
    filter.line = [](const ManifestEntry&) { return false; };
    filter.chunk = [&](const ChunkEntry& entry) {
      const RecordLocation& at = entry.location;
      return at.segment == segment.id && std::ranges::any_of(ranges, [&](const auto& range) {
               return range.offset < at.offset + at.record_bytes && at.offset < range.limit;
             });
    };
    if (!segment.sealed) {  // FindRepaired has passed only ranges of chunks
      seconds.clear();
      for (const QuarantineEntry& range : ranges) {
        const Epoch second = SecondOfChunk(range).value_or(Epoch(0));
        seconds.push_back({.first = second, .limit = Epoch(second.value() + 1)});
      }
    }
  }
  for (std::uint32_t p = 0; p < 1U << query.partition_bits; ++p) {
    const PartitionId partition(static_cast<std::uint16_t>(p));
    ASSIGN_OR_RETURN(const auto needed, index_.Read([&](const Index& index) {
      return ListSeconds(index, partition, /*bucket=*/{}, seconds, 1, filter);
    }));
    if (!needed.empty()) return true;
  }
  return false;
}

StatusOr<std::optional<Disk::RepairedDamage>> Disk::FindRepaired(SegmentId id,
                                                                 const DamageQuery& query) const {
  std::optional<RepairedDamage> repaired;
  std::vector<QuarantineEntry> ranges = damage_.RangesOf(id);
  if (std::ranges::any_of(ranges, IsUnindexed)) return repaired;
  const std::optional<SegmentEntry> segment = segments_.Find(id);
  const bool is_missing = segments_.IsMissing(id);
  if (!is_missing && ranges.empty()) return repaired;
  if (!segment) {  // it was removed, or its loss was accepted
    repaired.emplace().ranges = std::move(ranges);
    return repaired;
  }
  const bool has_only_chunks = !is_missing && std::ranges::all_of(ranges, [](const auto& range) {
    return SecondOfChunk(range).has_value();
  });
  if (!has_only_chunks && (!segment->sealed || !query.may_merge)) {
    return repaired;
  }
  ASSIGN_OR_RETURN(const bool is_needed, IsNeeded(*segment, ranges, query));
  if (is_needed) return repaired;
  repaired.emplace();
  if (!is_missing) repaired->ranges = std::move(ranges);
  if (!has_only_chunks) repaired->to_merge = segment;
  return repaired;
}

Status Disk::ForgetEntriesOf(SegmentId id) {
  for (std::uint32_t p = 0; p < 1U << index_.partition_bits(); ++p) {
    ASSIGN_OR_RETURN(SegmentKeys keys,
                     FindKeysOf(id, *index_.get(), PartitionId(static_cast<std::uint16_t>(p))));
    while (!keys.empty()) {
      IndexUpdate update(index_.get());
      RETURN_IF_ERROR(RemoveFromIndex(TakeKeys(&keys, kLossesPerUpdate), id, &update));
      RETURN_IF_ERROR(index_->Apply(&update));
    }
  }
  IndexUpdate update(index_.get());
  update.DeleteSegment(id);
  return index_->Apply(&update);
}

Status Disk::AcceptLosses() {
  const std::lock_guard writing(write_mutex_);
  const SharedLock lock(index_.mutex());
  RETURN_IF_ERROR(index_.status());
  for (const SegmentEntry& entry : segments_.Missing()) {
    synced_ends_.Forget(entry.id);
    RETURN_IF_ERROR(ForgetEntriesOf(entry.id));
    segments_.Remove(entry.id);
    LogWarning("{}: accepted the loss of segment {}", directory_.path, entry.id);
  }
  IndexUpdate update(index_.get());
  for (const SegmentId cut_off : damage_.AcceptLosses(&update)) synced_ends_.Forget(cut_off);
  RETURN_IF_ERROR(index_->Apply(&update));
  RETURN_IF_ERROR(index_->RemoveEmptyDigests(/*prefix=*/{}));
  return index_->Flush();
}

}  // namespace carillon
