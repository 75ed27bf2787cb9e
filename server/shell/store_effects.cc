#include "server/shell/store_effects.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"

namespace carillon {
namespace {

ChunkRef RefOf(const std::string& bucket, const ChunkPlace& place) {
  return {.partition = place.partition, .bucket = bucket, .key = place.key};
}

EntryLine LineOf(SyncEntry entry) {
  return {.manifest = entry.kind == SyncEntry::Kind::kManifest,
          .info = std::move(entry.info),
          .expire_at = entry.expire_at};
}

LostRange RangeOf(const Loss& loss) {
  return {.number = loss.number,
          .first_position = loss.first_position,
          .last_position = loss.last_position,
          .limit = loss.seconds.limit};
}

HourName HourOf(const SyncEntry& entry) {
  return {.bucket = entry.bucket, .hour = entry.info.key.epoch.value() / 3600};
}

StatusOr<std::vector<HourDigest>> DigestsFor(const Store& store, const ListDigests& effect) {
  if (!effect.only_total) return store.ListDigests(effect.partition);
  ASSIGN_OR_RETURN(const auto sums, store.BucketDigests(effect.partition));
  std::vector<HourDigest> digests;
  for (const auto& [bucket, sum] : sums) digests.push_back({.bucket = bucket, .digest = sum});
  return digests;
}

StatusOr<bool> DropFrom(Store* store, const DropPartition& effect) {
  const Digest total{.count = effect.total.count, .sum = effect.total.sum};
  if (effect.bucket.empty()) return store->DropPartitionIf(effect.partition, total);
  if (!effect.only_values) return store->DropBucketIf(effect.partition, effect.bucket, total);
  RETURN_IF_ERROR(store->DropValues(effect.partition, effect.bucket));
  return true;
}

}  // namespace

LostHere StoreEffects::LostOf(const std::string& bucket, EpochRange range) const {
  LostHere lost{.bucket = bucket, .ranges = {}};
  for (const Loss& loss : store_->Losses()) {
    if (loss.seconds.first >= range.limit || range.first >= loss.seconds.limit) continue;
    lost.ranges.push_back(RangeOf(loss));
  }
  return lost;
}

StatDone StoreEffects::Do(const StatChunks& effect) const {
  std::vector<ChunkRef> refs;
  refs.reserve(effect.chunks.size());
  for (const ChunkPlace& place : effect.chunks) refs.push_back(RefOf(effect.bucket, place));
  const auto stats = store_->StatChunks(refs);
  StatDone done{.operation = effect.operation, .status = stats.status(), .found = {}};
  if (!stats.ok()) return done;
  done.found.reserve(stats->size());
  for (const auto& stat : *stats) {
    auto& found = done.found.emplace_back();
    if (!stat) continue;
    found = ChunkFound{.value_bytes = stat->value_bytes,
                       .value_crc = stat->value_crc,
                       .expire_at = stat->expire_at};
  }
  return done;
}

ReadDone StoreEffects::Do(const ReadChunk& effect) const {
  auto chunk = store_->ReadChunk(RefOf(effect.bucket, effect.chunk));
  ReadDone done{.operation = effect.operation, .status = chunk.status(), .value = {}};
  if (done.status.code() == StatusCode::kNotFound) {
    const Epoch epoch = effect.chunk.key.epoch;
    done.lost = LostOf(effect.bucket, {.first = epoch, .limit = Epoch(epoch.value() + 1)});
    const auto position =
        static_cast<std::uint16_t>(HashOfKey(effect.bucket, ToString(effect.chunk.key)) >> 48);
    std::erase_if(done.lost.ranges, [position](const LostRange& range) {
      return position < range.first_position || position > range.last_position;
    });
    for (LostRange& range : done.lost.ranges) {
      range.first_position = range.last_position = position;
    }
  }
  if (!chunk.ok()) return done;
  done.value = std::move(chunk->value);
  done.value_crc = chunk->value_crc;
  return done;
}

ScanDone StoreEffects::Do(const ScanSeconds& effect) const {
  auto page = store_->ScanManifests({.partitions = effect.partitions,
                                     .bucket = effect.bucket,
                                     .range = effect.range,
                                     .dc = effect.dc,
                                     .max_chunks = effect.max_chunks});
  ScanDone done{.operation = effect.operation, .status = page.status(), .seconds = {}};
  if (!page.ok()) return done;
  done.seconds = std::move(page->seconds);
  done.next_from = page->next_from;
  done.lost = LostOf(effect.bucket, {.first = effect.range.first,
                                     .limit = page->next_from.value_or(effect.range.limit)});
  return done;
}

DigestsDone StoreEffects::Do(const ListDigests& effect) const {
  const auto digests = DigestsFor(*store_, effect);
  DigestsDone done{.operation = effect.operation, .status = digests.status(), .lines = {}};
  if (!digests.ok()) return done;
  for (const HourDigest& one : *digests) {
    done.lines.push_back(
        {.bucket = one.bucket, .hour = one.hour, .count = one.digest.count, .sum = one.digest.sum});
  }
  const std::vector<SyncEntry> damaged = store_->DamagedEntries(effect.partition);
  done.more_damaged = damaged.size() >= Store::kMaxDamagedEntries;
  for (const SyncEntry& entry : damaged) {
    const HourName hour = HourOf(entry);
    if (done.damaged.empty() || done.damaged.back() != hour) done.damaged.push_back(hour);
  }
  done.partition = effect.partition;
  for (const Loss& loss : store_->Losses()) done.losses.push_back(RangeOf(loss));
  return done;
}

HoursDone StoreEffects::Do(const ListHourDigests& effect) const {
  const auto held = store_->HeldPartitions();
  HoursDone done{.operation = effect.operation, .status = held.status(), .page = {}};
  if (!held.ok()) return done;
  HoursReply& page = done.page;
  page.partition_bits = store_->partition_bits();
  const std::uint64_t hours = effect.limit_hour - std::min(effect.first_hour, effect.limit_hour);
  const std::size_t share = HoursReply::kMaxLines / std::max<std::size_t>(held->size(), 1);
  for (const PartitionId partition : *held) {
    const auto digests = store_->ListDigestsOf(partition, effect.bucket, effect.first_hour,
                                               std::min<std::uint64_t>(hours, share + 1));
    if (!digests.ok())
      return {.operation = effect.operation, .status = digests.status(), .page = {}};
    for (std::size_t i = 0; i < digests->size(); ++i) {
      const HourDigest& one = (*digests)[i];
      if (one.hour >= effect.limit_hour || IsClaimSlot(one.hour)) break;
      if (i == share) {
        page.next_hour = std::min(one.hour, page.next_hour.value_or(one.hour));
      } else {
        page.lines.push_back({.partition = partition, .hour = one.hour, .sum = one.digest.sum});
      }
    }
  }
  return done;
}

EntriesDone StoreEffects::Do(const ListEntries& effect) const {
  EntriesDone done{.operation = effect.operation, .status = OkStatus(), .page = {}};
  const bool with_damaged = effect.after == SyncEntries::kWithDamaged;
  // The damaged entries come first, so that an entry that is repaired meanwhile is not missed.
  if (with_damaged) {
    const HourName hour{.bucket = effect.bucket, .hour = effect.hour};
    for (SyncEntry& entry : store_->DamagedEntries(effect.partition)) {
      if (HourOf(entry) == hour) done.page.entries.push_back(LineOf(std::move(entry)));
    }
  }
  auto page = store_->ListEntries(effect.partition, effect.bucket, effect.hour,
                                  with_damaged ? Bytes() : effect.after, entries_per_page_);
  done.status = page.status();
  if (!page.ok()) return done;
  for (SyncEntry& entry : page->entries) done.page.entries.push_back(LineOf(std::move(entry)));
  done.page.next = std::move(page->next);
  return done;
}

ClaimsListed StoreEffects::Do(const ListClaims& effect) const {
  auto page = store_->ListClaims(effect.partition, effect.bucket, effect.slot, effect.after,
                                 entries_per_page_);
  ClaimsListed done{.operation = effect.operation, .status = page.status(), .page = {}};
  if (page.ok()) done.page = {.claims = std::move(page->claims), .next = std::move(page->next)};
  return done;
}

HeldDone StoreEffects::Do(const ListHeld& effect) const {
  auto held = store_->HeldPartitions();
  HeldDone done{.operation = effect.operation, .status = held.status(), .partitions = {}};
  if (held.ok()) done.partitions = *std::move(held);
  for (const Loss& loss : store_->Losses()) done.losses = std::max(done.losses, loss.number);
  if (effect.buckets.empty()) return done;
  for (const PartitionId partition : done.partitions) {
    const auto sums = store_->BucketDigests(partition);
    done.status.Update(sums.status());
    if (!sums.ok()) break;
    for (const auto& [bucket, sum] : *sums) {
      if (std::ranges::binary_search(effect.buckets, bucket)) {
        done.buckets.emplace_back(partition, bucket);
      }
    }
  }
  return done;
}

MeasuredDone StoreEffects::Do(const MeasureHeld& effect) const {
  const auto sizes = store_->Measure();
  MeasuredDone done{.operation = effect.operation, .status = sizes.status(), .sizes = {}};
  if (!sizes.ok()) return done;
  done.sizes.free_bytes = sizes->free_bytes;
  for (const PartitionSize& one : sizes->partitions) {
    done.sizes.partitions.push_back(
        {.partition = one.partition, .chunks = one.chunks, .bytes = one.bytes});
    done.bucket_bytes.push_back(one.bucket_bytes);
  }
  return done;
}

RemovalsDone StoreEffects::Do(const ListRemovals& effect) const {
  auto open = store_->OpenRemovals(effect.done, ListRemovals::kMost);
  RemovalsDone done{.operation = effect.operation, .status = open.status(), .open = {}};
  if (open.ok()) done.open = *std::move(open);
  return done;
}

DropDone StoreEffects::Do(const DropPartition& effect) const {
  const auto dropped = DropFrom(store_, effect);
  return {.operation = effect.operation,
          .status = dropped.status(),
          .dropped = dropped.ok() && *dropped};
}

RenumberDone StoreEffects::Do(const RenumberStore& effect) const {
  return {.operation = effect.operation, .status = store_->SetPartitionBits(effect.partition_bits)};
}

WriteRequest ToWrite(StoreChunk effect) {
  WriteRequest request;
  request.chunk = std::move(static_cast<ChunkWrite&>(effect));
  return request;
}

WriteRequest ToWrite(StoreCommit effect) {
  WriteRequest request;
  request.commit = std::move(static_cast<CommitWrite&>(effect));
  return request;
}

WriteDone ToDone(OperationId operation, WriteOutcome outcome) {
  return {.operation = operation,
          .status = std::move(outcome.status),
          .already_stored = outcome.already_stored};
}

StatusOr<std::vector<HeardSeal>> LoadSeals(const Store& store) {
  ASSIGN_OR_RETURN(const auto stored, store.Seals());
  std::vector<HeardSeal> seals;
  for (const WriterSeal& seal : stored) {
    seals.push_back({.bucket = seal.bucket,
                     .dc = seal.dc,
                     .seal = {.writer = seal.writer,
                              .epoch = seal.sealed,
                              .name = seal.name,
                              .stamp = seal.stamp,
                              .generation = seal.generation},
                     .heard_at = seal.heard_at});
  }
  return seals;
}

}  // namespace carillon
