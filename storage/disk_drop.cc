#include <algorithm>

#include "base/checksum.h"
#include "base/process/log.h"
#include "storage/disk.h"

namespace carillon {
namespace {

constexpr std::uint64_t kPunchBlock = 4096;
constexpr std::size_t kMaxUnpunched = 1'000'000;  // before a drop
constexpr auto kMaxPunchTime = std::chrono::milliseconds(50);
constexpr std::uint64_t kBytesPerDroppedEntry = 200;  // beside the records of chunks, at most

// The whole blocks inside [first, limit).
std::uint64_t BytesOfBlocks(std::uint64_t first, std::uint64_t limit) {
  const std::uint64_t from = (first + kPunchBlock - 1) / kPunchBlock * kPunchBlock;
  const std::uint64_t to = limit / kPunchBlock * kPunchBlock;
  return from < to ? to - from : 0;
}

// Where the value of a chunk's record begins; behind the longest head, if its own cannot be read.
std::uint64_t ValueOffset(const SegmentReader& reader, const RecordLocation& chunk) {
  Bytes head(kRecordHeaderBytes + kMaxRecordKeyBytes, '\0');
  const std::size_t got = reader.file().ReadAt(chunk.offset, head.size(), head.data()).value_or(0);
  const auto header =
      DecodeRecordHead(ByteSpan(head).substr(0, got), reader.header().salt, chunk.offset);
  if (!header.ok()) return chunk.offset + head.size();
  return chunk.offset +
         (header->value_bytes == 0 ? chunk.record_bytes : kRecordHeaderBytes + header->key_bytes);
}

}  // namespace

Status Disk::DropPartition(PartitionId partition, const std::string& bucket) {
  const std::lock_guard writing(write_mutex_);
  return Drop(partition, bucket);
}

StatusOr<bool> Disk::DropPartitionIf(PartitionId partition, const std::string& bucket,
                                     const Digest& total) {
  if (const std::scoped_lock lock(unpunched_mutex_); unpunched_.size() > kMaxUnpunched)
    return false;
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
  ASSIGN_OR_RETURN(const bool has_value, WithIndex(find_value));
  if (!has_value) return OkStatus();
  const std::lock_guard writing(write_mutex_);
  return Drop(partition, bucket, /*only_values=*/true);
}

Status Disk::Drop(PartitionId partition, const std::string& bucket, bool only_values) {
  std::uint64_t generation = 0;
  Status dropped = OkStatus();
  {
    const std::shared_lock lock(index_mutex_);
    generation = index_generation_;
    dropped = DropIndexed(partition, bucket, only_values);
  }
  // Only a damaged index says DATA_LOSS here. It is derived: make it anew and drop again.
  if (dropped.code() != StatusCode::kDataLoss) return dropped;
  RETURN_IF_ERROR(RebuildIndex(generation));
  const std::shared_lock lock(index_mutex_);
  return DropIndexed(partition, bucket, only_values);
}

// The drop is written to every stream, and synced, before a hole is punched: after a crash the log
// itself says that those records are dead.
Status Disk::DropIndexed(PartitionId partition, const std::string& bucket, bool only_values) {
  RETURN_IF_ERROR(closed_);
  RETURN_IF_ERROR(Writable());
  ASSIGN_OR_RETURN(const bool held, index_->HasPartition(partition, bucket));
  if (!held) return OkStatus();
  RETURN_IF_ERROR(KeepLossesOf(partition, bucket));
  ASSIGN_OR_RETURN(const auto sums, index_->BucketDigests(partition));
  for (const auto& [name, sum] : sums) {
    if (bucket.empty() || name == bucket) reclaimer_.NoteDied(sum.count * kBytesPerDroppedEntry);
  }
  const std::uint32_t shift = 16 - partition_bits_;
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
  {
    const std::scoped_lock lock(unpunched_mutex_);
    unpunched_.insert(unpunched_.end(), chunks.begin(), chunks.end());
  }
  PunchSome();
  RETURN_IF_ERROR(dropped);
  ForgetDamageOf(drop);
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
    const PartitionId partition = PartitionAt(drop.first, partition_bits_);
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
      ASSIGN_OR_RETURN(const auto removed,
                       RemoveDropped(index_.get(), drop, partition_bits_, ttl_class, segments_));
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

// Requires: index_mutex_. False: there was nothing to punch.
bool Disk::PunchSome() {
  std::unique_lock lock(unpunched_mutex_);
  const auto limit = unpunched_.begin() + static_cast<std::ptrdiff_t>(std::min(
                                              unpunched_.size(), options_.expiry_step_entries));
  std::vector<RecordLocation> some(unpunched_.begin(), limit);
  unpunched_.erase(unpunched_.begin(), limit);
  lock.unlock();
  if (some.empty()) return false;
  PunchOut(std::move(some));
  return true;
}

// Values go, heads stay: a scan still steps from record to record. What cannot be punched comes
// back with its segment. Writes may be waiting, so a slow disk leaves the rest to PunchSome.
void Disk::PunchOut(std::vector<RecordLocation> chunks) {
  std::sort(chunks.begin(), chunks.end());
  std::unique_ptr<WritableFile> file;
  SegmentId open{0};
  const Instant deadline = options_.clock->Now() + kMaxPunchTime;
  for (auto next = chunks.begin(); next != chunks.end(); ++next) {
    if (next != chunks.begin() && options_.clock->Now() > deadline) {
      const std::scoped_lock lock(unpunched_mutex_);
      unpunched_.insert(unpunched_.begin(), next, chunks.end());
      return;
    }
    const RecordLocation& chunk = *next;
    // Progress holds no events, and is replaced all the time.
    if (chunk.record_bytes < kPunchBlock && segments_.TtlClassOf(chunk.segment) == kProgressClass)
      continue;
    const auto reader = segments_.Open(chunk.segment);
    if (!reader.ok()) continue;
    const std::uint64_t from = ValueOffset(**reader, chunk);
    const std::uint64_t limit = chunk.offset + chunk.record_bytes;
    if (from >= limit) continue;
    if (chunk.segment != open || file == nullptr) {
      auto opened = options_.files->OpenWritable(directory_.SegmentPath(chunk.segment));
      if (!opened.ok()) {
        LogWarning("segment {}: cannot free the disk space of removed chunks (hole punching): {}",
                   chunk.segment, ToString(opened.status()));
        continue;
      }
      file = std::move(*opened);
      open = chunk.segment;
    }
    const Status status = file->PunchHole(from, limit - from);
    punch_has_failed_ = !status.ok();
    if (!status.ok()) {
      LogWarning("segment {}: cannot free the disk space of removed chunks (hole punching): {}",
                 chunk.segment, ToString(status));
      return;
    }
    punched_bytes_ += BytesOfBlocks(from, limit);
  }
}

// What was known to be damaged is dead.
void Disk::ForgetDamageOf(const PartitionDrop& drop) {
  const std::lock_guard lock(quarantine_mutex_);
  std::erase_if(quarantine_, [&](const auto& place) { return place.second.IsDroppedBy(drop); });
}

}  // namespace carillon
