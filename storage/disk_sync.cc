#include <algorithm>
#include <iterator>

#include "base/model/expiry.h"
#include "base/process/log.h"
#include "storage/disk.h"
#include "storage/index_codec.h"

namespace carillon {
namespace {

// Entries of [from, limit) that `to_entry` makes something of, until `page` is full.
template <typename ToEntry>
Status ListFamily(const Index& index, Family family, Bytes from, const Bytes& limit,
                  std::size_t max_entries, ToEntry to_entry, EntryPage* page) {
  const auto cursor = index.entries().NewCursor(family);
  for (cursor->SeekWithin(from, limit); cursor->Valid(); cursor->Next()) {
    ASSIGN_OR_RETURN(const ParsedIndexKey key, ParseChunkIndexKey(cursor->key()));
    ASSIGN_OR_RETURN(std::optional<SyncEntry> entry, to_entry(key, cursor->value()));
    if (!entry) continue;
    if (page->entries.size() >= max_entries) {
      page->next = CursorAfter(key.partition, page->entries.back());
      return OkStatus();
    }
    page->entries.push_back(std::move(*entry));
  }
  return cursor->status();
}

SyncEntry EntryOf(const ParsedIndexKey& key, const ChunkEntry& chunk) {
  return {.kind = SyncEntry::Kind::kChunk,
          .bucket = key.bucket,
          .info = {.key = key.key, .value_bytes = chunk.value_bytes, .value_crc = chunk.value_crc},
          .expire_at = chunk.expire_at};
}

SyncEntry EntryOf(const ParsedIndexKey& key, const ManifestEntry& line) {
  return {.kind = SyncEntry::Kind::kManifest,
          .bucket = key.bucket,
          .info = line.info,
          .expire_at = line.expire_at};
}

}  // namespace

Disk::Health Disk::HealthOf(const ChunkEntry& entry) const {
  if (damage_.IsQuarantined(entry.location)) return Health::kDamaged;
  return HealthIn(entry.location.segment);
}

// The index has a line in full: damage to its record takes nothing from it.
Disk::Health Disk::HealthOf(const ManifestEntry& entry) const {
  return HealthIn(entry.segment);
}

Disk::Health Disk::HealthIn(SegmentId segment) const {
  if (IsHereOrJustRemoved(segment)) return Health::kWhole;
  return segments_.IsMissing(segment) ? Health::kDamaged : Health::kGone;
}

Disk::EntryFilter Disk::EntriesThatAre(Health health) const {
  return {.chunk = [this, health](const ChunkEntry& entry) { return HealthOf(entry) == health; },
          .line = [this, health](const ManifestEntry& entry) { return HealthOf(entry) == health; }};
}

StatusOr<std::vector<PartitionId>> Disk::HeldPartitions() const {
  return index_.Read([](const Index& index) { return index.HeldPartitions(); });
}

StatusOr<std::vector<HourDigest>> Disk::ListDigests(PartitionId partition) const {
  return index_.Read([&](const Index& index) { return index.ListDigests(partition); });
}

StatusOr<std::map<std::string, Digest>> Disk::BucketDigests(PartitionId partition) const {
  return index_.Read([&](const Index& index) { return index.BucketDigests(partition); });
}

StatusOr<Digest> Disk::TotalDigest(PartitionId partition, const std::string& bucket) const {
  ASSIGN_OR_RETURN(const auto sums, BucketDigests(partition));
  Digest total;
  for (const auto& [name, sum] : sums) {
    if (bucket.empty() || name == bucket) total.Add(sum);
  }
  return total;
}

StatusOr<HourTotals> Disk::SumHours() const {
  return index_.Read([](const Index& index) { return index.SumHours(); });
}

StatusOr<std::vector<HourDigest>> Disk::ListDigestsOf(PartitionId partition,
                                                      const std::string& bucket,
                                                      std::uint64_t first_hour,
                                                      std::size_t most) const {
  return index_.Read(
      [&](const Index& index) { return index.ListDigestsOf(partition, bucket, first_hour, most); });
}

StatusOr<std::vector<OpenRemoval>> Disk::OpenRemovals(std::span<const OpenRemoval> done,
                                                      std::size_t most) {
  const std::lock_guard writing(write_mutex_);
  const SharedLock lock(index_.mutex());
  RETURN_IF_ERROR(index_.status());
  if (!done.empty()) {
    IndexUpdate update(index_.get());
    for (const OpenRemoval& removal : done) update.CloseRemoval(removal);
    RETURN_IF_ERROR(index_->Apply(&update));
  }
  return index_->OpenRemovals(most);
}

StatusOr<EntryPage> Disk::ListRange(const Index& index, const EntryCursor& after,
                                    const Bytes& first, const Bytes& limit, std::size_t max_entries,
                                    const EntryFilter& filter) const {
  EntryPage page;
  const std::uint64_t now = filter.expired_to.value_or(NowSeconds());
  const std::shared_ptr<const TtlChanges> changes = ttl_changes();
  const auto if_live = [&](SyncEntry entry) -> std::optional<SyncEntry> {
    entry.expire_at = ExtendedExpiry(*changes, entry.bucket, entry.info.key.epoch, entry.expire_at);
    if (IsExpired(entry.expire_at, now)) return std::nullopt;
    return entry;
  };
  const Bytes from = std::max(first, after.from);
  if (after.kind == SyncEntry::Kind::kChunk) {
    RETURN_IF_ERROR(ListFamily(
        index, Family::kChunks, from, limit, max_entries,
        [&](const ParsedIndexKey& key,
            std::string_view value) -> StatusOr<std::optional<SyncEntry>> {
          ASSIGN_OR_RETURN(const ChunkEntry entry, DecodeChunkEntry(value));
          if (!filter.chunk(entry) || IsWithheld(key, entry)) return std::nullopt;
          return if_live(EntryOf(key, entry));
        },
        &page));
    if (!page.next.empty()) return page;
  }
  RETURN_IF_ERROR(ListFamily(
      index, Family::kManifests, after.kind == SyncEntry::Kind::kChunk ? first : from, limit,
      max_entries,
      [&](const ParsedIndexKey& key, std::string_view value) -> StatusOr<std::optional<SyncEntry>> {
        ASSIGN_OR_RETURN(const ManifestEntry entry, DecodeManifestEntry(key.key, value));
        ASSIGN_OR_RETURN(const bool is_withheld, IsWithheld(index, key, entry));
        if (!filter.line(entry) || is_withheld) return std::nullopt;
        return if_live(EntryOf(key, entry));
      },
      &page));
  return page;
}

StatusOr<EntryPage> Disk::ListEntries(PartitionId partition, const std::string& bucket,
                                      std::uint64_t hour, const Bytes& after,
                                      std::size_t max_entries) const {
  ASSIGN_OR_RETURN(const EntryCursor cursor, ParseEntryCursor(after));
  const Bytes first = EpochPrefix(partition, bucket, Epoch(hour * 3600));
  const Bytes limit = EpochPrefix(partition, bucket, Epoch((hour + 1) * 3600));
  return index_.Read([&](const Index& index) {
    return ListRange(index, cursor, first, limit, max_entries, EntriesThatAre(Health::kWhole));
  });
}

StatusOr<std::vector<SyncEntry>> Disk::DamagedEntries(PartitionId partition,
                                                      std::size_t max_entries) const {
  if (segments_.missing() == 0 && damage_.quarantined() == 0) return std::vector<SyncEntry>();
  return index_.Read([&](const Index& index) {
    return ListSeconds(index, partition, /*bucket=*/{},
                       damage_.DamagedSeconds(partition, index_.partition_bits()), max_entries,
                       EntriesThatAre(Health::kDamaged));
  });
}

// The live entries that pass `filter` in the hours of `seconds`. An empty `bucket` means all.
StatusOr<std::vector<SyncEntry>> Disk::ListSeconds(const Index& index, PartitionId partition,
                                                   const std::string& bucket,
                                                   const std::vector<EpochRange>& seconds,
                                                   std::size_t max_entries,
                                                   const EntryFilter& filter) const {
  std::vector<SyncEntry> entries;
  if (seconds.empty()) return entries;
  ASSIGN_OR_RETURN(const auto hours, index.ListDigests(partition));
  for (const HourDigest& hour : hours) {
    if (IsClaimSlot(hour.hour) || entries.size() >= max_entries) continue;
    if (!bucket.empty() && hour.bucket != bucket) continue;
    const Epoch first(hour.hour * 3600);
    const Epoch limit(first.value() + 3600);
    const auto overlaps = [&](const EpochRange& range) {
      return range.first < limit && first < range.limit;
    };
    if (std::none_of(seconds.begin(), seconds.end(), overlaps)) continue;
    ASSIGN_OR_RETURN(EntryPage page,
                     ListRange(index, {}, EpochPrefix(partition, hour.bucket, first),
                               EpochPrefix(partition, hour.bucket, limit),
                               max_entries - entries.size(), filter));
    std::move(page.entries.begin(), page.entries.end(), std::back_inserter(entries));
  }
  return entries;
}

}  // namespace carillon
