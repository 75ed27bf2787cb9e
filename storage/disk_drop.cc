#include <algorithm>

#include "base/checksum.h"
#include "base/process/log.h"
#include "storage/disk.h"

namespace carillon {
namespace {

constexpr std::size_t kMaxUnpunched = 1'000'000;      // before a drop
constexpr std::uint64_t kBytesPerDroppedEntry = 200;  // beside the records of chunks, at most

}  // namespace

Status Disk::DropPartition(PartitionId partition, const std::string& bucket) {
  const std::lock_guard writing(write_mutex_);
  return Drop(partition, bucket);
}

StatusOr<bool> Disk::DropPartitionIf(PartitionId partition, const std::string& bucket,
                                     const Digest& total) {
  if (puncher_.queued() > kMaxUnpunched) return false;
  const std::lock_guard writing(write_mutex_);
  ASSIGN_OR_RETURN(const Digest present, TotalDigest(partition, bucket));
  if (present != total) return false;
  RETURN_IF_ERROR(Drop(partition, bucket));
  return true;
}

Status Disk::DropValues(PartitionId partition, const std::string& bucket) {
  const auto find_value = [&](const Index& index) -> StatusOr<bool> {
    bool found = false;
    const auto note = [&](const ParsedIndexKey&, const ChunkEntry& entry) {
      found = found || !entry.IsRemoval();
    };
    RETURN_IF_ERROR(index.ForEachChunk(partition, note, bucket));
    return found;
  };
  ASSIGN_OR_RETURN(const bool has_value, index_.Read(find_value));
  if (!has_value) return OkStatus();
  const std::lock_guard writing(write_mutex_);
  return Drop(partition, bucket, /*only_values=*/true);
}

Status Disk::Drop(PartitionId partition, const std::string& bucket, bool only_values) {
  std::uint64_t generation = 0;
  Status dropped = OkStatus();
  {
    const SharedLock lock(index_.mutex());
    generation = index_.version().generation;
    dropped = DropIndexed(partition, bucket, only_values);
  }
  // Only a damaged index says DATA_LOSS here. It is derived: make it anew and drop again.
  if (dropped.code() != StatusCode::kDataLoss) return dropped;
  RETURN_IF_ERROR(index_.Rebuild(generation));
  const SharedLock lock(index_.mutex());
  return DropIndexed(partition, bucket, only_values);
}

// The drop is written to every stream, and synced, before a hole is punched: after a crash the log
// itself says that those records are dead.
Status Disk::DropIndexed(PartitionId partition, const std::string& bucket, bool only_values) {
  RETURN_IF_ERROR(index_.status());
  RETURN_IF_ERROR(Writable());
  ASSIGN_OR_RETURN(const bool held, index_->HasPartition(partition, bucket));
  if (!held) return OkStatus();
  RETURN_IF_ERROR(KeepLossesOf(partition, bucket));
  ASSIGN_OR_RETURN(const auto sums, index_->BucketDigests(partition));
  for (const auto& [name, sum] : sums) {
    if (bucket.empty() || name == bucket) reclaimer_.NoteDied(sum.count * kBytesPerDroppedEntry);
  }
  const std::uint32_t shift = 16 - index_.partition_bits();
  const std::uint32_t first = std::uint32_t{partition.value()} << shift;
  const PartitionDrop drop{.first = static_cast<std::uint16_t>(first),
                           .last = static_cast<std::uint16_t>(first + (1u << shift) - 1),
                           .below_sequence = log_.next_sequence,
                           .bucket = bucket,
                           .only_values = only_values};
  std::vector<std::uint32_t> logged;
  Status dropped = OkStatus();
  const std::set<std::uint32_t> all = segments_.TtlClasses();
  std::vector<std::uint32_t> classes(all.begin(), all.end());
  std::ranges::sort(classes, IsEarlierClass);
  for (const std::uint32_t ttl_class : classes) {
    dropped = LogDrop(drop, ttl_class);
    if (!dropped.ok()) break;
    logged.push_back(ttl_class);
  }
  if (logged.empty()) return dropped;
  auto indexed = IndexDrop(drop, logged, /*are_all=*/dropped.ok());
  if (!indexed.ok() && indexed.status().code() != StatusCode::kDataLoss) {
    // The log says that they are dead, the index that they live: to answer a write "already stored"
    // would be to lose it at the next start.
    NoteTrouble(Annotate(indexed.status(),
                         "the removal of a partition is in the log and cannot be indexed"));
  }
  ASSIGN_OR_RETURN(std::vector<RecordLocation> chunks, std::move(indexed));
  for (const RecordLocation& chunk : chunks) reclaimer_.NoteDied(chunk.record_bytes);
  std::sort(chunks.begin(), chunks.end());
  puncher_.Queue(chunks);
  puncher_.PunchQueued();
  RETURN_IF_ERROR(dropped);
  damage_.ForgetDropped(drop);
  return index_->RemoveEmptyDigests(BucketPrefix(partition, bucket));
}

Status Disk::LogDrop(const PartitionDrop& drop, std::uint32_t ttl_class) {
  const Rope value{EncodePartitionDrop(drop)};
  RecordToAppend record;
  record.value = &value;
  record.header = {.type = RecordType::kDrop,
                   .value_bytes = static_cast<std::uint32_t>(value.size()),
                   .value_crc = Crc32c(value),
                   .ring_position = drop.first};
  LogStream* stream = StreamOf(ttl_class);
  // Append syncs too, when it ends a segment or begins one.
  Status written = stream->Append(std::span(&record, 1), NowSeconds()).status();
  if (written.ok()) written = stream->Sync();
  if (!written.ok()) {
    const auto position = stream->position();
    if (stream->sync_failed()) {
      HandleSyncFailure(written, position ? position->segment : SegmentId(0));
    } else if (written.code() == StatusCode::kResourceExhausted) {
      space_.HandleNoSpace(written);
    }
  }
  return written;
}

// Applies a drop that is in the streams of `classes`, and returns where the chunks lay. Writes wait
// meanwhile, so entries are removed singly only if some stream lacks the drop.
StatusOr<std::vector<RecordLocation>> Disk::IndexDrop(const PartitionDrop& drop,
                                                      const std::vector<std::uint32_t>& classes,
                                                      bool are_all) {
  std::vector<RecordLocation> chunks;
  IndexUpdate update(index_.get());
  if (are_all && !drop.only_values) {
    const PartitionId partition = index_.PartitionOf(drop.first);
    RETURN_IF_ERROR(index_->ForEachChunk(
        partition,
        [&](const ParsedIndexKey&, const ChunkEntry& entry) { chunks.push_back(entry.location); },
        drop.bucket));
    RETURN_IF_ERROR(update.RemovePartition(partition, drop.bucket));
    ASSIGN_OR_RETURN(const auto quarantine, index_->Quarantine());
    for (const QuarantineEntry& entry : quarantine) {
      if (entry.IsDroppedBy(drop)) update.DeleteQuarantine(entry.segment, entry.offset);
    }
  } else {
    for (const std::uint32_t ttl_class : classes) {
      ASSIGN_OR_RETURN(
          const auto removed,
          RemoveDropped(index_.get(), drop, index_.partition_bits(), ttl_class, segments_));
      chunks.insert(chunks.end(), removed.begin(), removed.end());
    }
  }
  // After a failed sync, the index must not cover more of any stream: a start replays the drop.
  if (Writable().ok()) {
    RegisterSegments(&update);
    for (const std::uint32_t ttl_class : classes) {
      if (const auto synced = StreamOf(ttl_class)->position())
        update.PutPosition(ttl_class, *synced);
    }
  }
  RETURN_IF_ERROR(index_->Apply(&update));
  return chunks;
}

}  // namespace carillon
