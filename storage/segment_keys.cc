#include "storage/segment_keys.h"

#include <algorithm>
#include <iterator>

#include "base/model/progress_key.h"

namespace carillon {
namespace {

// A removal of progress takes the entry that it removes along, wherever that one lies.
Status RemoveReplacedLine(const SegmentKey& key, const ChunkKey& removal, SegmentId segment,
                          IndexUpdate* update) {
  if (!IsRemoval(removal) || !IsProgressKey(key.bucket, removal)) return OkStatus();
  ASSIGN_OR_RETURN(const auto entry, update->FindLine(key.partition, key.bucket, removal));
  if (!entry || entry->segment != segment || entry->expire_at != 0) return OkStatus();
  const ChunkKey version = RemovedBy(removal);
  ASSIGN_OR_RETURN(const auto replaced, update->FindLine(key.partition, key.bucket, version));
  if (!replaced) return OkStatus();
  return update->RemoveManifestEntry(key.partition, key.bucket, version, replaced->segment);
}

}  // namespace

SegmentKeyScanner::SegmentKeyScanner(const SegmentReader* reader, std::uint32_t partition_bits,
                                     bool with_seals)
    : scanner_(&reader->file(), reader->header(), kSegmentHeaderBytes, /*read_values=*/false),
      partition_bits_(partition_bits),
      with_seals_(with_seals) {}

SegmentKeys SegmentKeyScanner::Next(std::size_t least) {
  SegmentKeys keys;
  while (!ended_ && keys.size() < least) {
    const StatusOr<ScanItem> item = scanner_.Next();
    if (!item.ok() || item->kind == ScanItem::Kind::kEnd) {
      ended_ = true;
      damaged_ = damaged_ || !item.ok() || !item->clean;
      break;
    }
    const std::size_t before = keys.size();
    if (item->kind == ScanItem::Kind::kDamage || !AddKeys(*item, &keys).ok()) damaged_ = true;
    const RecordType type = item->header.type;
    if (type != RecordType::kSync && type != RecordType::kSeal && type != RecordType::kDrop) {
      ++records_;
    }
    for (std::size_t i = before + 1; i < keys.size(); ++i) keys[i].begins_record = false;
  }
  return keys;
}

Status SegmentKeyScanner::AddKeys(const ScanItem& item, SegmentKeys* keys) const {
  if (item.key.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const RecordKey record, SplitRecordKey(item.key));
  const std::string bucket(record.bucket);
  const PartitionId partition = PartitionAt(item.header.ring_position, partition_bits_);
  if (item.header.type == RecordType::kChunk) {
    ASSIGN_OR_RETURN(ChunkKey key, ParseChunkKey(record.key));
    keys->push_back(
        {.partition = partition, .bucket = bucket, .name = SegmentKey::Chunk{std::move(key)}});
    return OkStatus();
  }
  RETURN_IF_ERROR(item.value_status);
  if (item.header.type == RecordType::kClaims) {
    ASSIGN_OR_RETURN(const ClaimsValue claims, DecodeClaimsValue(item.value));
    for (const ClaimId& id : claims.ids) {
      keys->push_back({.partition = PartitionAt(ClaimPosition(bucket, id), partition_bits_),
                       .bucket = bucket,
                       .name = id});
    }
    return OkStatus();
  }
  Commit commit;
  commit.bucket = bucket;
  commit.epoch = Epoch(item.header.epoch);
  commit.dc = record.key.substr(record.key.find('-') + 1);
  RETURN_IF_ERROR(DecodeCommitValue(item.value, &commit));
  for (ChunkInfo& chunk : commit.chunks) {
    keys->push_back(
        {.partition = partition, .bucket = bucket, .name = SegmentKey::Line{std::move(chunk.key)}});
  }
  if (with_seals_ && commit.seal) {
    keys->push_back({.partition = partition,
                     .bucket = bucket,
                     .name = SegmentKey::WriterMark{.second = commit.epoch,
                                                    .dc = commit.dc,
                                                    .seal = *commit.seal,
                                                    .expire_at = item.header.expire_at}});
  }
  return OkStatus();
}

StatusOr<SegmentKeys> FindKeysOf(SegmentId segment, const Index& index, PartitionId partition) {
  SegmentKeys keys;
  RETURN_IF_ERROR(
      index.ForEachChunk(partition, [&](const ParsedIndexKey& key, const ChunkEntry& entry) {
        if (entry.location.segment != segment) return;
        keys.push_back(
            {.partition = partition, .bucket = key.bucket, .name = SegmentKey::Chunk{key.key}});
      }));
  std::optional<Epoch> last;  // the lines of a second go together
  RETURN_IF_ERROR(index.ForEachManifestEntry(
      partition, [&](const ParsedIndexKey& key, const ManifestEntry& entry) {
        if (entry.segment != segment) return;
        keys.push_back({.partition = partition,
                        .bucket = key.bucket,
                        .name = SegmentKey::Line{key.key},
                        .begins_record = last != key.key.epoch});
        last = key.key.epoch;
      }));
  RETURN_IF_ERROR(index.ForEachClaim(
      partition, [&](std::string_view bucket, const ClaimId& id, const ClaimEntry& entry) {
        if (entry.segment != segment) return;
        keys.push_back({.partition = partition, .bucket = std::string(bucket), .name = id});
      }));
  return keys;
}

SegmentKeys TakeKeys(SegmentKeys* keys, std::size_t least) {
  auto first = keys->end() - static_cast<std::ptrdiff_t>(std::min(least, keys->size()));
  while (first != keys->begin() && !first->begins_record) --first;
  SegmentKeys taken(std::make_move_iterator(first), std::make_move_iterator(keys->end()));
  keys->erase(first, keys->end());
  return taken;
}

Status RemoveFromIndex(const SegmentKeys& keys, SegmentId segment, IndexUpdate* update) {
  for (const SegmentKey& key : keys) {
    if (const auto* chunk = std::get_if<SegmentKey::Chunk>(&key.name)) {
      RETURN_IF_ERROR(update->RemoveChunk(key.partition, key.bucket, chunk->key, segment));
    } else if (const auto* line = std::get_if<SegmentKey::Line>(&key.name)) {
      RETURN_IF_ERROR(RemoveReplacedLine(key, line->key, segment, update));
      RETURN_IF_ERROR(update->RemoveManifestEntry(key.partition, key.bucket, line->key, segment));
    } else if (const auto* id = std::get_if<ClaimId>(&key.name)) {
      RETURN_IF_ERROR(update->RemoveClaim(key.partition, key.bucket, *id, segment));
    }
  }
  return OkStatus();
}

}  // namespace carillon
