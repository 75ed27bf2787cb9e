#include <algorithm>
#include <charconv>
#include <deque>
#include <queue>
#include <utility>

#include "base/coding.h"
#include "base/model/expiry.h"
#include "base/process/log.h"
#include "storage/disk.h"
#include "storage/index_codec.h"

namespace carillon {
namespace {

// The record that an entry names, if it is that record.
StatusOr<StoredRecord> ReadNamed(const SegmentReader& reader, const ChunkEntry& entry,
                                 std::string_view record_key) {
  ASSIGN_OR_RETURN(StoredRecord record, reader.Read(entry.location));
  if (record.key != record_key || record.header.value_crc != entry.value_crc) {
    return DataLoss("the segment holds a different record at the offset that the index gives");
  }
  return record;
}

}  // namespace

StatusOr<StoredChunk> Disk::ReadChunk(const ChunkRef& ref, IfExpired if_expired) const {
  const std::uint16_t position = ChunkPosition(ref.bucket, ref.key);
  const auto find = [&] {
    return index_.Read([&](const Index& index) {
      return index.FindChunk(index_.KeyAt(position, ref.bucket, ref.key));
    });
  };
  ASSIGN_OR_RETURN(const std::optional<ChunkEntry> entry, find());
  const std::string name = ToString(ref.key);
  const Bytes record_key = ref.bucket + '\0' + name;
  if (!entry) {
    if (const auto damage = damage_.DamageOf(record_key)) {
      return DataLoss("chunk {} is damaged: {}", name, *damage);
    }
    return NotFound("no chunk {} in bucket {}", name, ref.bucket);
  }
  if (if_expired == IfExpired::kRefuse && HasChunkExpired(ref, *entry)) {
    return ChunkHasExpired(ref.key);
  }
  const auto opened = segments_.Open(entry->location.segment);
  if (opened.status().code() == StatusCode::kNotFound) {
    ASSIGN_OR_RETURN(const std::optional<ChunkEntry> moved, find());  // by a merge
    if (moved && moved->location != entry->location) return ReadChunk(ref, if_expired);
    return NotFound("no chunk {} in bucket {}", name, ref.bucket);
  }
  if (!opened.ok()) return Annotate(opened.status(), fmt::format("chunk {}", name));
  const auto& reader = *opened;
  auto record = ReadNamed(*reader, *entry, record_key);
  if (record.ok()) {
    damage_.NoteWhole(entry->location);
    return StoredChunk{.value = std::move(record->value), .value_crc = entry->value_crc};
  }
  if (record.status().code() != StatusCode::kDataLoss &&
      record.status().code() != StatusCode::kUnavailable) {
    return record.status();
  }
  // A hole where its partition was dropped meanwhile is no damage.
  ASSIGN_OR_RETURN(const std::optional<ChunkEntry> now, find());
  if (!now) return NotFound("no chunk {} in bucket {}", name, ref.bucket);
  if (now->location != entry->location) return ReadChunk(ref, if_expired);  // written anew
  const std::string reason(Message(record.status()));
  if (!NoteCutEnd(*reader, entry->location)) {
    damage_.Note({.segment = entry->location.segment,
                  .offset = entry->location.offset,
                  .limit = entry->location.offset + entry->location.record_bytes,
                  .sequence = entry->sequence,
                  .ring_position = position,
                  .record_key = record_key,
                  .reason = reason});
  }
  return DataLoss("chunk {} is damaged: {}", name, reason);
}

// If a sealed segment ends before `location` does, quarantines all that it lacks, and returns true.
// Otherwise each of those records would be found by a read of its own, and a repair would fetch
// only the ones that were found so far.
bool Disk::NoteCutEnd(const SegmentReader& reader, const RecordLocation& location) const {
  const std::optional<SegmentEntry> segment = segments_.Find(location.segment);
  const StatusOr<std::uint64_t> size = reader.file().Size();
  const std::uint64_t end = location.offset + location.record_bytes;
  if (!segment || !segment->sealed || !size.ok() || *size >= end) return false;
  if (damage_.IsQuarantined(location)) return true;
  damage_.Note({.segment = location.segment,
                .offset = *size,
                .limit = segment->bytes,
                .record_key = {},
                .reason = fmt::format("the file lacks its last {} bytes", segment->bytes - *size)});
  return true;
}

std::optional<StoredChunk> Disk::ReadChunkAtOnce(const ChunkRef& ref) const {
  const std::optional<ChunkEntry> entry = index_.FindChunkAtOnce(ref);
  if (!entry || HasChunkExpired(ref, *entry)) return std::nullopt;
  const auto reader = segments_.Reader(entry->location.segment);
  if (reader == nullptr) return std::nullopt;
  auto record = reader->ReadAtOnce(entry->location);
  if (!record || record->header.value_crc != entry->value_crc ||
      record->key != ref.bucket + '\0' + ToString(ref.key)) {
    return std::nullopt;
  }
  return StoredChunk{.value = std::move(record->value), .value_crc = entry->value_crc};
}

StatusOr<std::vector<std::optional<ChunkStat>>> Disk::StatChunks(
    const std::vector<ChunkRef>& refs) const {
  ASSIGN_OR_RETURN(const auto entries, index_.Read([&](const Index& index) {
    std::vector<Bytes> keys;
    keys.reserve(refs.size());
    for (const ChunkRef& ref : refs) keys.push_back(index_.KeyOf(ref));
    return index.FindChunks(keys);
  }));
  // A commit with a longer ttl must not list a chunk that had expired before that ttl was set.
  const std::shared_ptr<const TtlChanges> changes = ttl_changes();
  const auto has_missed_raise = [&](const ChunkRef& ref, const ChunkEntry& entry) {
    const auto found = changes->find(ref.bucket);
    return found != changes->end() && !entry.IsRemoval() &&
           IsExpired(ExtendedExpiry(*changes, ref.bucket, ref.key.epoch, entry.expire_at),
                     found->second.back().at);
  };
  std::vector<std::optional<ChunkStat>> stats(refs.size());
  for (std::size_t i = 0; i < refs.size(); ++i) {
    if (!entries[i] || damage_.IsQuarantined(entries[i]->location) ||
        !IsHereOrJustRemoved(entries[i]->location.segment) ||
        has_missed_raise(refs[i], *entries[i])) {
      continue;
    }
    stats[i] = ChunkStat{.value_bytes = entries[i]->value_bytes,
                         .value_crc = entries[i]->value_crc,
                         .expire_at = ExtendedExpiry(*changes, refs[i].bucket, refs[i].key.epoch,
                                                     entries[i]->expire_at)};
  }
  return stats;
}

namespace {

// Lines of one scan, wanted or not: one that finds little does not hold a thread for long.
constexpr std::size_t kMaxLookedAt = 200'000;
// Lines that are read of a partition at once.
constexpr std::size_t kLeastAhead = 4;
constexpr std::size_t kUsualLines = 16;
constexpr std::size_t kMostAhead = 256;

// One partition's share of a scan: its next manifest entries in the range. All partitions read
// through one cursor, as to make one costs as much as to read dozens of lines.
class PartitionLines {
 public:
  PartitionLines(PartitionId partition, const ManifestScan& scan)
      : partition_(partition),
        rest_(EpochPrefix(partition, scan.bucket, scan.range.first)),
        limit_(EpochPrefix(partition, scan.bucket, scan.range.limit)) {}

  // Goes to the next entry, at first to the first. False: there is none.
  StatusOr<bool> Next(KeyValueCursor* cursor, std::size_t ahead) {
    if (++at_ < entries_.size()) return true;
    at_ = 0;
    entries_.clear();
    if (rest_.empty()) return false;
    for (cursor->SeekWithin(std::exchange(rest_, {}), limit_); cursor->Valid(); cursor->Next()) {
      const std::string_view key = cursor->key();
      if (entries_.size() == ahead) {
        rest_ = key;
        break;
      }
      StatusOr<ManifestEntry> entry = DecodeManifestEntry({}, cursor->value());
      RETURN_IF_ERROR(entry.status());
      if (entries_.empty()) entries_.reserve(std::min(ahead, kUsualLines));
      entries_.push_back(*std::move(entry));
      RETURN_IF_ERROR(ParseChunkIndexKey(key, &entries_.back().info.key));
    }
    RETURN_IF_ERROR(cursor->status());
    return !entries_.empty();
  }
  ManifestEntry* entry() { return &entries_[at_]; }

  bool IsAfter(const PartitionLines& other) const {
    return std::tie(entries_[at_].info.key, partition_) >
           std::tie(other.entries_[other.at_].info.key, other.partition_);
  }

 private:
  PartitionId partition_;
  Bytes rest_;  // the key of the first entry that is not read; empty: there is none
  Bytes limit_;
  std::vector<ManifestEntry> entries_;
  std::size_t at_ = 0;
};

struct LaterFirst {
  bool operator()(const PartitionLines* a, const PartitionLines* b) const { return a->IsAfter(*b); }
};

// Adds an entry, in order, to the seconds found so far.
void AddEntry(ChunkInfo&& info, std::vector<Second>* seconds) {
  const ChunkKey& key = info.key;
  if (seconds->empty() || seconds->back().epoch != key.epoch || seconds->back().dc != key.dc) {
    seconds->push_back(Second{.epoch = key.epoch, .dc = key.dc, .chunks = {}});
  }
  seconds->back().chunks.push_back(std::move(info));
}

StatusOr<ManifestPage> MergeManifests(const Index& index, const ManifestScan& scan,
                                      std::uint64_t now, const TtlChanges& changes,
                                      const std::function<bool(SegmentId)>& is_here) {
  const std::unique_ptr<KeyValueCursor> cursor = index.entries().NewCursor(Family::kManifests);
  const std::size_t ahead =
      std::clamp(scan.max_chunks / (scan.partitions.size() + 1) / 4, kLeastAhead, kMostAhead);
  std::deque<PartitionLines> partitions;
  std::priority_queue<PartitionLines*, std::vector<PartitionLines*>, LaterFirst> queue;
  for (const PartitionId partition : scan.partitions) {
    PartitionLines* const lines = &partitions.emplace_back(partition, scan);
    ASSIGN_OR_RETURN(const bool more, lines->Next(cursor.get(), ahead));
    if (more) queue.push(lines);
  }
  ManifestPage page;
  std::size_t chunks = 0;
  std::size_t looked_at = 0;
  std::optional<Epoch> last;
  // The lines of a second follow each other in one partition, which stays out of the queue.
  PartitionLines* first = nullptr;
  while (first != nullptr || !queue.empty()) {
    if (first == nullptr || (!queue.empty() && first->IsAfter(*queue.top()))) {
      if (first != nullptr) queue.push(first);
      first = queue.top();
      queue.pop();
    }
    ManifestEntry* const entry = first->entry();
    const ChunkKey& key = entry->info.key;
    const bool enough = chunks >= scan.max_chunks || looked_at >= kMaxLookedAt;
    if (enough && last && key.epoch != *last) {
      page.next_from = key.epoch;
      break;
    }
    ++looked_at;
    last = key.epoch;
    const bool live =
        !IsExpired(entry->expire_at, now) ||
        !IsExpired(ExtendedExpiry(changes, scan.bucket, key.epoch, entry->expire_at), now);
    if ((scan.dc.empty() || key.dc == scan.dc) && live && is_here(entry->segment)) {
      AddEntry(std::move(entry->info), &page.seconds);
      ++chunks;
    }
    ASSIGN_OR_RETURN(const bool more, first->Next(cursor.get(), ahead));
    if (!more) first = nullptr;
  }
  return page;
}

}  // namespace

StatusOr<ManifestPage> Disk::ScanManifests(const ManifestScan& scan) const {
  return index_.Read([&](const Index& index) {
    ManifestScan complete = scan;
    for (std::uint32_t p = 0; scan.partitions.empty() && p < 1u << index_.partition_bits(); ++p) {
      complete.partitions.emplace_back(static_cast<std::uint16_t>(p));
    }
    // One second of one dc is in one partition: definitions are asked for like that, all the time.
    if (!scan.dc.empty() && scan.range.limit.value() == scan.range.first.value() + 1) {
      const PartitionId its = PartitionAt(ManifestPosition(scan.bucket, scan.range.first, scan.dc),
                                          index_.partition_bits());
      std::erase_if(complete.partitions, [&](PartitionId one) { return one != its; });
    }
    return MergeManifests(index, complete, NowSeconds(), *ttl_changes(),
                          [this](SegmentId id) { return IsHereOrJustRemoved(id); });
  });
}

StatusOr<std::vector<WriterSeal>> Disk::Seals() const {
  return index_.Read([](const Index& index) { return index.Seals(); });
}

StatusOr<Digest> Disk::ReadDigest(PartitionId partition, const std::string& bucket,
                                  std::uint64_t hour) const {
  return index_.Read([&](const Index& index) { return index.ReadDigest(partition, bucket, hour); });
}

bool Disk::HasPartition(PartitionId partition) const {
  return index_.Read([&](const Index& index) { return index.HasPartition(partition); })
      .value_or(false);
}

}  // namespace carillon
