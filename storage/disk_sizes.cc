// How much a disk holds. The index keeps the size of each past hour together with the hour's
// digest. Writes never update a size: any change of the hour changes the digest, which voids it.
#include "base/model/expiry.h"
#include "base/process/log.h"
#include "storage/disk.h"
#include "storage/index_codec.h"

namespace carillon {
namespace {

constexpr std::uint32_t kTallySteps = 64;
// An hour with fewer entries is scanned as quickly as its size is read.
constexpr std::uint64_t kLeastTalliedEntries = 4;

// Of the chunks that have not expired; `first_expiry` is of all.
StatusOr<HourSize> ScanHour(const Index& index, PartitionId partition, const HourDigest& hour,
                            const TtlChanges& ttls, std::uint64_t now) {
  HourSize size{.digest = hour.digest};
  const auto cursor = index.entries().NewCursor(Family::kChunks);
  for (cursor->SeekWithin(EpochPrefix(partition, hour.bucket, Epoch(hour.hour * 3600)),
                          EpochPrefix(partition, hour.bucket, Epoch((hour.hour + 1) * 3600)));
       cursor->Valid(); cursor->Next()) {
    ASSIGN_OR_RETURN(ChunkEntry entry, DecodeChunkEntry(cursor->value()));
    if (ttls.contains(hour.bucket)) {
      ASSIGN_OR_RETURN(const ParsedIndexKey key, ParseChunkIndexKey(cursor->key()));
      entry.expire_at = ExtendedExpiry(ttls, hour.bucket, key.key.epoch, entry.expire_at);
    }
    if (entry.expire_at != 0 && (size.first_expiry == 0 || entry.expire_at < size.first_expiry)) {
      size.first_expiry = entry.expire_at;
    }
    if (IsExpired(entry.expire_at, now)) continue;
    ++size.chunks;
    size.bytes += entry.value_bytes;
  }
  RETURN_IF_ERROR(cursor->status());
  return size;
}

bool IsValid(const HourSize& size, const Digest& digest, std::uint64_t now) {
  return size.digest == digest && (size.first_expiry == 0 || size.first_expiry > now);
}

StatusOr<PartitionSize> MeasurePartition(const Index& index, PartitionId partition,
                                         const TtlChanges& ttls, std::uint64_t now) {
  ASSIGN_OR_RETURN(const auto hours, index.ListDigests(partition));
  ASSIGN_OR_RETURN(auto sizes, index.HourSizes(partition));
  PartitionSize total{.partition = partition};
  for (const HourDigest& hour : hours) {
    if (IsClaimSlot(hour.hour)) continue;
    HourSize& size = sizes[DigestKey(partition, hour.bucket, hour.hour)];
    if (!IsValid(size, hour.digest, now)) {
      ASSIGN_OR_RETURN(size, ScanHour(index, partition, hour, ttls, now));
    }
    total.chunks += size.chunks;
    total.bytes += size.bytes;
    if (size.bytes > 0) total.bucket_bytes[hour.bucket] += size.bytes;
  }
  return total;
}

// By DigestKey; nullopt: the stored size is to be deleted.
using SizeChanges = std::map<Bytes, std::optional<HourSize>>;

StatusOr<SizeChanges> FindSizeChanges(const Index& index, PartitionId partition,
                                      const TtlChanges& ttls, std::uint64_t now) {
  ASSIGN_OR_RETURN(const auto hours, index.ListDigests(partition));
  ASSIGN_OR_RETURN(const auto sizes, index.HourSizes(partition));
  SizeChanges changes;
  for (const auto& [key, size] : sizes) changes[key] = std::nullopt;
  for (const HourDigest& hour : hours) {
    const bool is_past = !IsClaimSlot(hour.hour) && hour.hour < now / 3600;
    if (!is_past || hour.digest.count < kLeastTalliedEntries) continue;
    const Bytes key = DigestKey(partition, hour.bucket, hour.hour);
    const auto stored = sizes.find(key);
    if (stored != sizes.end() && IsValid(stored->second, hour.digest, now)) {
      changes.erase(key);
      continue;
    }
    ASSIGN_OR_RETURN(const HourSize size, ScanHour(index, partition, hour, ttls, now));
    ASSIGN_OR_RETURN(const Digest after, index.ReadDigest(partition, hour.bucket, hour.hour));
    if (IsValid(size, after, now)) changes[key] = size;
  }
  return changes;
}

}  // namespace

StatusOr<StoreSizes> Disk::Measure() const {
  StoreSizes sizes;
  ASSIGN_OR_RETURN(sizes.free_bytes, space_.Room());
  ASSIGN_OR_RETURN(const std::vector<PartitionId> held, HeldPartitions());
  for (const PartitionId partition : held) {
    ASSIGN_OR_RETURN(const PartitionSize size, index_.Read([&](const Index& index) {
      return MeasurePartition(index, partition, *ttl_changes(), NowSeconds());
    }));
    if (size.chunks > 0) sizes.partitions.push_back(size);
  }
  return sizes;
}

StatusOr<bool> Disk::TallyPartition(PartitionId partition, const IndexVersion& version) {
  ASSIGN_OR_RETURN(const SizeChanges changes, index_.Read([&](const Index& index) {
    return FindSizeChanges(index, partition, *ttl_changes(), NowSeconds());
  }));
  if (changes.empty()) return false;
  RETURN_IF_ERROR(ChangeIndex(version, [&](Index* index) {
    IndexUpdate update(index);
    for (const auto& [key, size] : changes) {
      if (size) {
        update.PutHourSize(key, *size);
      } else {
        update.DeleteHourSize(key);
      }
    }
    return index->Apply(&update);
  }));
  return true;
}

bool Disk::TallyHours() {
  const std::optional<IndexVersion> version = WritableVersion();
  if (!version) return false;
  const std::uint32_t partitions = 1U << version->partition_bits;
  const std::uint32_t step = std::max(partitions / kTallySteps, 1U);
  bool changed = false;
  for (std::uint32_t i = 0; i < step; ++i) {
    tally_at_ = (tally_at_ + 1) % partitions;
    const auto tallied =
        TallyPartition(PartitionId(static_cast<std::uint16_t>(tally_at_)), *version);
    if (tallied.status().code() == StatusCode::kAborted) return false;
    if (!tallied.ok()) {
      LogWarning("{}: cannot update the stored bytes per hour: {}", directory_.path,
                 ToString(tallied.status()));
      return false;
    }
    changed = changed || *tallied;
  }
  return changed;
}

}  // namespace carillon
