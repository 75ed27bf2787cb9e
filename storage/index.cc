#include "storage/index.h"

#include <array>

#include "base/coding.h"
#include "storage/index_codec.h"

namespace carillon {
namespace {

// Calls `visit(key, value)` for every entry of `family` that begins with `prefix`.
template <typename Visit>
Status ForEachWithPrefix(const KeyValueStore& entries, Family family, std::string_view prefix,
                         Visit visit) {
  const auto cursor = entries.NewCursor(family);
  for (cursor->SeekWithin(prefix, PrefixLimit(prefix)); cursor->Valid(); cursor->Next()) {
    RETURN_IF_ERROR(visit(cursor->key(), cursor->value()));
  }
  return cursor->status();
}

constexpr std::array kPartitionedFamilies = {Family::kChunks, Family::kManifests, Family::kClaims};

}  // namespace

StatusOr<std::optional<ChunkEntry>> Index::FindChunk(std::string_view index_key) const {
  ASSIGN_OR_RETURN(const std::optional<Bytes> value, entries_->Get(Family::kChunks, index_key));
  if (!value) return std::optional<ChunkEntry>();
  ASSIGN_OR_RETURN(const ChunkEntry entry, DecodeChunkEntry(*value));
  return std::optional(entry);
}

std::optional<ChunkEntry> Index::FindChunkAtOnce(std::string_view index_key) const {
  const std::optional<Bytes> value = entries_->GetAtOnce(Family::kChunks, index_key);
  if (!value) return std::nullopt;
  const auto entry = DecodeChunkEntry(*value);
  return entry.ok() ? std::optional(*entry) : std::nullopt;
}

StatusOr<std::vector<std::optional<ChunkEntry>>> Index::FindChunks(
    const std::vector<Bytes>& index_keys) const {
  ASSIGN_OR_RETURN(const auto values, entries_->MultiGet(Family::kChunks, index_keys));
  std::vector<std::optional<ChunkEntry>> found(values.size());
  for (std::size_t i = 0; i < values.size(); ++i) {
    if (!values[i]) continue;
    ASSIGN_OR_RETURN(found[i], DecodeChunkEntry(*values[i]));
  }
  return found;
}

StatusOr<Digest> Index::ReadDigest(PartitionId partition, std::string_view bucket,
                                   std::uint64_t hour) const {
  ASSIGN_OR_RETURN(const std::optional<Bytes> value,
                   entries_->Get(Family::kDigests, DigestKey(partition, bucket, hour)));
  if (!value) return Digest{};
  return DecodeDigest(*value);
}

Status Index::ForEachChunk(
    PartitionId partition,
    const std::function<void(const ParsedIndexKey&, const ChunkEntry&)>& visit,
    std::string_view only_bucket) const {
  return ForEachWithPrefix(*entries_, Family::kChunks, BucketPrefix(partition, only_bucket),
                           [&](std::string_view key, std::string_view value) -> Status {
                             ASSIGN_OR_RETURN(const ParsedIndexKey parsed, ParseChunkIndexKey(key));
                             ASSIGN_OR_RETURN(const ChunkEntry entry, DecodeChunkEntry(value));
                             visit(parsed, entry);
                             return OkStatus();
                           });
}

Status Index::ForEachManifestEntry(
    PartitionId partition,
    const std::function<void(const ParsedIndexKey&, const ManifestEntry&)>& visit,
    std::string_view only_bucket) const {
  return ForEachWithPrefix(*entries_, Family::kManifests, BucketPrefix(partition, only_bucket),
                           [&](std::string_view key, std::string_view value) -> Status {
                             ASSIGN_OR_RETURN(const ParsedIndexKey parsed, ParseChunkIndexKey(key));
                             ASSIGN_OR_RETURN(const ManifestEntry entry,
                                              DecodeManifestEntry(parsed.key, value));
                             visit(parsed, entry);
                             return OkStatus();
                           });
}

Status Index::ForEachClaim(
    PartitionId partition,
    const std::function<void(std::string_view bucket, const ClaimId& id, const ClaimEntry&)>& visit,
    std::string_view only_bucket) const {
  return ForEachWithPrefix(*entries_, Family::kClaims, BucketPrefix(partition, only_bucket),
                           [&](std::string_view key, std::string_view value) -> Status {
                             ASSIGN_OR_RETURN(const ParsedClaimKey parsed, ParseClaimKey(key));
                             if (parsed.claimed_at) return OkStatus();
                             ASSIGN_OR_RETURN(const ClaimEntry entry, DecodeClaimEntry(value));
                             visit(parsed.bucket, parsed.id, entry);
                             return OkStatus();
                           });
}

StatusOr<std::optional<ClaimEntry>> Index::FindClaim(std::string_view id_key) const {
  ASSIGN_OR_RETURN(const std::optional<Bytes> value, entries_->Get(Family::kClaims, id_key));
  if (!value) return std::optional<ClaimEntry>();
  ASSIGN_OR_RETURN(const ClaimEntry entry, DecodeClaimEntry(*value));
  return std::optional(entry);
}

StatusOr<std::vector<std::optional<ClaimEntry>>> Index::FindClaims(
    const std::vector<Bytes>& id_keys) const {
  ASSIGN_OR_RETURN(const auto values, entries_->MultiGet(Family::kClaims, id_keys));
  std::vector<std::optional<ClaimEntry>> found(values.size());
  for (std::size_t i = 0; i < values.size(); ++i) {
    if (!values[i]) continue;
    ASSIGN_OR_RETURN(found[i], DecodeClaimEntry(*values[i]));
  }
  return found;
}

StatusOr<bool> Index::HasPartition(PartitionId partition, std::string_view only_bucket) const {
  const Bytes prefix = BucketPrefix(partition, only_bucket);
  for (const Family family : kPartitionedFamilies) {
    const auto cursor = entries_->NewCursor(family);
    cursor->SeekWithin(prefix, PrefixLimit(prefix));
    if (cursor->Valid()) return true;
    RETURN_IF_ERROR(cursor->status());
  }
  return false;
}

// By the digests: the entries of a partition begin with all those that expiry has deleted.
StatusOr<std::vector<PartitionId>> Index::HeldPartitions() const {
  std::vector<PartitionId> held;
  const auto cursor = entries_->NewCursor(Family::kDigests);
  cursor->Seek({});
  while (cursor->Valid()) {
    ASSIGN_OR_RETURN(const Digest digest, DecodeDigest(cursor->value()));
    if (digest.count == 0) {
      cursor->Next();
      continue;
    }
    ASSIGN_OR_RETURN(const PartitionId partition, ParsePartition(cursor->key()));
    held.push_back(partition);
    const Bytes limit = PrefixLimit(PartitionPrefix(partition));
    if (limit.empty()) break;
    cursor->Seek(limit);
  }
  RETURN_IF_ERROR(cursor->status());
  return held;
}

StatusOr<std::vector<HourDigest>> Index::ListDigests(PartitionId partition) const {
  std::vector<HourDigest> digests;
  RETURN_IF_ERROR(ForEachWithPrefix(*entries_, Family::kDigests, PartitionPrefix(partition),
                                    [&](std::string_view key, std::string_view value) -> Status {
                                      ASSIGN_OR_RETURN(const Digest digest, DecodeDigest(value));
                                      if (digest.count == 0) return OkStatus();
                                      ASSIGN_OR_RETURN(ParsedDigestKey parsed, ParseDigestKey(key));
                                      digests.push_back({.bucket = std::move(parsed.bucket),
                                                         .hour = parsed.hour,
                                                         .digest = digest});
                                      return OkStatus();
                                    }));
  return digests;
}

StatusOr<std::vector<HourDigest>> Index::ListDigestsOf(PartitionId partition,
                                                       const std::string& bucket,
                                                       std::uint64_t first_hour,
                                                       std::size_t most) const {
  std::vector<HourDigest> digests;
  const Bytes limit = DigestKey(partition, bucket, kMaxEpoch);
  const auto cursor = entries_->NewCursor(Family::kDigests);
  for (cursor->SeekWithin(DigestKey(partition, bucket, first_hour), limit);
       cursor->Valid() && digests.size() < most; cursor->Next()) {
    ASSIGN_OR_RETURN(const Digest digest, DecodeDigest(cursor->value()));
    ASSIGN_OR_RETURN(const ParsedDigestKey parsed, ParseDigestKey(cursor->key()));
    if (digest.count == 0) continue;
    digests.push_back({.bucket = bucket, .hour = parsed.hour, .digest = digest});
  }
  RETURN_IF_ERROR(cursor->status());
  return digests;
}

StatusOr<std::map<std::string, Digest>> Index::BucketDigests(PartitionId partition) const {
  std::unique_lock lock(totals_mutex_);
  Total before = totals_[partition];
  if (before.sums) return *std::move(before.sums);
  lock.unlock();  // writes do not wait for the list
  ASSIGN_OR_RETURN(const std::vector<HourDigest> digests, ListDigests(partition));
  std::map<std::string, Digest> sums;
  for (const HourDigest& hour : digests) sums[hour.bucket].Add(hour.digest);
  lock.lock();
  Total& total = totals_[partition];
  if (!is_writing_ && total.changes == before.changes) total.sums = sums;
  return sums;
}

// A write notes its hours after it is visible, so a change that this call misses is read next time.
StatusOr<HourTotals> Index::SumHours() const {
  const std::lock_guard reading(hours_mutex_);
  std::unique_lock lock(totals_mutex_);
  const std::optional<HourNames> changed = std::exchange(changed_hours_, HourNames());
  lock.unlock();
  const Status refreshed = RefreshHours(changed);
  if (refreshed.ok()) return hours_;
  lock.lock();
  changed_hours_.reset();
  return refreshed;
}

Status Index::RefreshHours(const std::optional<HourNames>& changed) const {
  constexpr std::size_t kScannedPerLookup = 8;  // digests, at the same cost
  ASSIGN_OR_RETURN(const std::vector<PartitionId> held, HeldPartitions());
  const auto add = [this](const HourTotals::key_type& hour, PartitionId partition,
                          const Digest& digest) {
    HourTotal& total = hours_[hour];
    total.digest.Add(digest);
    total.partitions.push_back(partition);
  };
  std::size_t stored = 0;
  for (const auto& [hour, total] : hours_) stored += total.partitions.size();
  if (!changed || changed->size() * held.size() * kScannedPerLookup > stored) {
    hours_.clear();
    for (const PartitionId partition : held) {
      ASSIGN_OR_RETURN(const std::vector<HourDigest> digests, ListDigests(partition));
      for (const HourDigest& one : digests) add({one.bucket, one.hour}, partition, one.digest);
    }
    return OkStatus();
  }
  for (const auto& hour : *changed) {
    hours_.erase(hour);
    for (const PartitionId partition : held) {
      ASSIGN_OR_RETURN(const Digest digest, ReadDigest(partition, hour.first, hour.second));
      if (digest.count != 0) add(hour, partition, digest);
    }
  }
  return OkStatus();
}

Status Index::Write(const KeyValueBatch& batch) {
  std::unique_lock lock(totals_mutex_);
  is_writing_ = true;
  lock.unlock();
  const Status written = entries_->Write(batch);
  if (!written.ok()) ForgetTotals();  // the batch may be visible in spite of the error
  lock.lock();
  is_writing_ = false;
  for (const KeyValueBatch::Change& change : batch.changes) {
    if (change.kind != KeyValueBatch::Kind::kMergeDigest) continue;
    const ParsedDigestKey parsed = ParseDigestKey(change.key).value();
    if (changed_hours_) changed_hours_->insert({parsed.bucket, parsed.hour});
    const auto total = totals_.find(parsed.partition);
    if (total == totals_.end()) continue;
    ++total->second.changes;
    auto& sums = total->second.sums;
    if (!sums) continue;
    const auto sum = sums->try_emplace(parsed.bucket).first;
    sum->second.Add(DecodeDigest(change.value).value());
    if (sum->second == Digest()) sums->erase(sum);
  }
  return written;
}

void Index::ForgetTotals() {
  const std::lock_guard lock(totals_mutex_);
  changed_hours_.reset();
  for (auto& [partition, total] : totals_) total = {.sums = {}, .changes = total.changes + 1};
}

Status Index::RemoveEmptyDigests(std::string_view prefix) {
  KeyValueBatch batch;
  RETURN_IF_ERROR(ForEachWithPrefix(*entries_, Family::kDigests, prefix,
                                    [&](std::string_view key, std::string_view value) -> Status {
                                      ASSIGN_OR_RETURN(const Digest digest, DecodeDigest(value));
                                      if (digest == Digest())
                                        batch.Delete(Family::kDigests, Bytes(key));
                                      return OkStatus();
                                    }));
  return batch.changes.empty() ? OkStatus() : entries_->Write(batch);
}

Status Index::ApplyRemovals(IndexUpdate* update) {
  const KeyValueBatch& removals = update->Finish();
  RETURN_IF_ERROR(Write(removals));
  KeyValueBatch empty;
  for (const KeyValueBatch::Change& change : removals.changes) {
    if (change.kind != KeyValueBatch::Kind::kMergeDigest) continue;
    ASSIGN_OR_RETURN(const auto value, entries_->Get(Family::kDigests, change.key));
    if (value == EncodeDigest(Digest())) empty.Delete(Family::kDigests, change.key);
  }
  return empty.changes.empty() ? OkStatus() : entries_->Write(empty);
}

StatusOr<std::map<Bytes, HourSize>> Index::HourSizes(PartitionId partition) const {
  std::map<Bytes, HourSize> sizes;
  RETURN_IF_ERROR(
      ForEachWithPrefix(*entries_, Family::kMeta, HourSizeMetaKey(PartitionPrefix(partition)),
                        [&](std::string_view key, std::string_view value) -> Status {
                          ASSIGN_OR_RETURN(sizes[Bytes(key.substr(1))], DecodeHourSize(value));
                          return OkStatus();
                        }));
  return sizes;
}

StatusOr<ScrubPosition> Index::Scrubbed() const {
  ASSIGN_OR_RETURN(const std::optional<Bytes> value,
                   entries_->Get(Family::kMeta, Bytes(1, kScrubKind)));
  if (!value) return ScrubPosition();
  return DecodeScrubPosition(*value);
}

StatusOr<std::uint64_t> Index::ScrubbedAt() const {
  ASSIGN_OR_RETURN(const std::optional<Bytes> value,
                   entries_->Get(Family::kMeta, Bytes(1, kScrubEndKind)));
  if (!value) return std::uint64_t{0};
  Decoder decoder(*value);
  const std::uint64_t seconds = decoder.Varint();
  if (!decoder.Done()) return DataLoss("index: the time of the scrub's last round is malformed");
  return seconds;
}

StatusOr<std::optional<IndexNumbering>> Index::Numbering() const {
  ASSIGN_OR_RETURN(const std::optional<Bytes> value,
                   entries_->Get(Family::kMeta, Bytes(1, kNumberingKind)));
  if (!value) return std::optional<IndexNumbering>();
  ASSIGN_OR_RETURN(const IndexNumbering numbering, DecodeNumbering(*value));
  return std::optional(numbering);
}

StatusOr<std::vector<SegmentEntry>> Index::Segments() const {
  std::vector<SegmentEntry> segments;
  RETURN_IF_ERROR(ForEachWithPrefix(*entries_, Family::kMeta, Bytes(1, kSegmentKind),
                                    [&](std::string_view key, std::string_view value) -> Status {
                                      ASSIGN_OR_RETURN(const SegmentEntry entry,
                                                       DecodeSegmentEntry(key, value));
                                      segments.push_back(entry);
                                      return OkStatus();
                                    }));
  return segments;
}

StatusOr<std::vector<QuarantineEntry>> Index::Quarantine() const {
  std::vector<QuarantineEntry> found;
  RETURN_IF_ERROR(ForEachWithPrefix(*entries_, Family::kMeta, Bytes(1, kQuarantineKind),
                                    [&](std::string_view key, std::string_view value) -> Status {
                                      ASSIGN_OR_RETURN(QuarantineEntry entry,
                                                       DecodeQuarantine(key, value));
                                      found.push_back(std::move(entry));
                                      return OkStatus();
                                    }));
  return found;
}

StatusOr<std::map<std::uint32_t, CoveredPosition>> Index::Positions() const {
  std::map<std::uint32_t, CoveredPosition> positions;
  RETURN_IF_ERROR(
      ForEachWithPrefix(*entries_, Family::kMeta, Bytes(1, kPositionKind),
                        [&](std::string_view key, std::string_view value) -> Status {
                          ASSIGN_OR_RETURN(const CoveredPosition position, DecodePosition(value));
                          positions[Decoder(key.substr(1)).Ordered<std::uint32_t>()] = position;
                          return OkStatus();
                        }));
  return positions;
}

StatusOr<std::vector<WriterSeal>> Index::Seals() const {
  std::vector<WriterSeal> seals;
  RETURN_IF_ERROR(ForEachWithPrefix(*entries_, Family::kMeta, Bytes(1, kSealKind),
                                    [&](std::string_view key, std::string_view value) -> Status {
                                      ASSIGN_OR_RETURN(WriterSeal seal, DecodeSeal(key, value));
                                      seals.push_back(std::move(seal));
                                      return OkStatus();
                                    }));
  return seals;
}

StatusOr<std::vector<OpenRemoval>> Index::OpenRemovals(std::size_t most) const {
  std::vector<OpenRemoval> open;
  const auto cursor = entries_->NewCursor(Family::kMeta);
  const Bytes prefix(1, kRemovalKind);
  for (cursor->SeekWithin(prefix, PrefixLimit(prefix)); cursor->Valid() && open.size() < most;
       cursor->Next()) {
    ASSIGN_OR_RETURN(OpenRemoval removal, DecodeRemoval(cursor->key()));
    open.push_back(std::move(removal));
  }
  RETURN_IF_ERROR(cursor->status());
  return open;
}

StatusOr<WriterSeal> Index::SealOf(const Bytes& seal_key) const {
  ASSIGN_OR_RETURN(const std::optional<Bytes> value, entries_->Get(Family::kMeta, seal_key));
  if (!value) return WriterSeal();
  return DecodeSeal(seal_key, *value);
}

}  // namespace carillon
