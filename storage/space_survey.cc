#include "storage/space_survey.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/model/bucket_edges.h"

namespace carillon {
namespace {

// The most that a commit or a record of claims takes beside its names and entries: the header, the
// second in the key, the seal or the owner, and the padding.
constexpr std::uint64_t kSharedHeadBytes = kRecordHeaderBytes + 40;

// As EncodeCommitValue writes it.
std::uint64_t BytesOfLine(const ChunkInfo& line) {
  const ChunkKey& key = line.key;
  std::uint64_t bytes =
      key.cell.size() + key.type.size() + key.subtype.size() + 3 + sizeof line.value_crc;
  for (const std::uint64_t number : {key.number, line.events, line.raw_bytes, PackSize(line)}) {
    bytes += (std::bit_width(number | 1U) + 6) / 7;
  }
  return bytes;
}

// 0 for a bucket whose ttl never changed: its records expire when readers stop seeing them.
Epoch FirstShown(const TtlChanges& changes, std::string_view bucket, std::uint64_t now_seconds) {
  const auto found = changes.find(bucket);
  if (found == changes.end() || found->second.empty()) return {};
  const TtlPast past{.ttl_seconds = found->second.back().ttl_seconds, .changes = found->second};
  return EdgesOf(past, now_seconds).shown;
}

// A file that cannot be examined counts as having none.
std::uint64_t BytesOfHoles(SegmentId id, SegmentTable* segments) {
  const auto reader = segments->Open(id);
  if (!reader.ok()) return 0;
  const std::uint64_t size = (*reader)->file().Size().value_or(0);
  return size - std::min(size, (*reader)->file().AllocatedBytes().value_or(size));
}

}  // namespace

StatusOr<SpaceSurvey> SpaceSurvey::Begin(const Index& index, std::uint64_t expired_to,
                                         std::uint64_t now_seconds) {
  SpaceSurvey survey;
  survey.expired_to_ = expired_to;
  survey.now_seconds_ = now_seconds;
  ASSIGN_OR_RETURN(const std::vector<SegmentEntry> segments, index.Segments());
  for (const SegmentEntry& segment : segments) survey.tallies_[segment.id].segment = segment;
  ASSIGN_OR_RETURN(survey.partitions_, index.HeldPartitions());
  return survey;
}

SpaceSurvey::Tally* SpaceSurvey::TallyOf(SegmentId segment, std::uint64_t expire_at) {
  ++entries_read_;
  const auto found = tallies_.find(segment);
  return found == tallies_.end() || IsExpired(expire_at, expired_to_) ? nullptr : &found->second;
}

Status SpaceSurvey::Step(const Index& index, const TtlChanges& changes) {
  auto bucket = buckets_.end();  // of the last chunk
  Epoch shown;                   // its first second that readers see
  const auto add_chunk = [&](const ParsedIndexKey& key, const ChunkEntry& entry) {
    const std::uint64_t expire_at =
        ExtendedExpiry(changes, key.bucket, key.key.epoch, entry.expire_at);
    if (!entry.IsRemoval() && !IsExpired(expire_at, now_seconds_)) {
      if (bucket == buckets_.end() || bucket->first != key.bucket) {
        bucket = buckets_.try_emplace(std::string(key.bucket)).first;
        shown = FirstShown(changes, key.bucket, now_seconds_);
      }
      bucket->second.bytes += entry.location.record_bytes;
      if (key.key.epoch < shown) bucket->second.hidden_bytes += entry.location.record_bytes;
    }
    Tally* tally = TallyOf(entry.location.segment, expire_at);
    if (tally == nullptr || entry.location.offset >= tally->segment.bytes) return;
    ++tally->chunks;
    tally->value_bytes += entry.value_bytes;
    tally->bytes += entry.location.record_bytes;
  };
  std::pair<SegmentId, Epoch> last;
  const auto add_line = [&](const ParsedIndexKey& key, const ManifestEntry& entry) {
    Tally* tally =
        TallyOf(entry.segment, ExtendedExpiry(changes, key.bucket, key.key.epoch, entry.expire_at));
    if (tally == nullptr) return;
    ++tally->entries;
    tally->bytes += BytesOfLine(entry.info);
    tally->max_head_bytes =
        std::max(tally->max_head_bytes, kSharedHeadBytes + key.bucket.size() + key.key.dc.size());
    const std::pair second(entry.segment, key.key.epoch);
    if (std::exchange(last, second) != second) ++tally->seconds;
  };
  const auto add_claim = [&](std::string_view name, const ClaimId&, const ClaimEntry& entry) {
    Tally* tally = TallyOf(entry.segment, entry.expire_at);
    if (tally == nullptr) return;
    ++tally->entries;
    tally->bytes += kClaimIdBytes;
    tally->max_head_bytes = std::max(tally->max_head_bytes, kSharedHeadBytes + name.size());
  };
  RETURN_IF_ERROR(index.ForEachChunk(partitions_.back(), add_chunk));
  RETURN_IF_ERROR(index.ForEachManifestEntry(partitions_.back(), add_line));
  RETURN_IF_ERROR(index.ForEachClaim(partitions_.back(), add_claim));
  partitions_.pop_back();
  return OkStatus();
}

// The index does not say which entries share a record, or which records have a sync mark. Without
// dead chunks the estimate is the largest possible, so that small writes alone cause no merge.
std::uint64_t SpaceSurvey::Tally::LiveBytes() const {
  const std::uint64_t records = segment.summary.records;
  const std::uint64_t shared = std::min(entries, records - std::min(records, chunks));
  if (HasDeadChunks()) return bytes + (std::min(seconds, shared) * max_head_bytes);
  const std::uint64_t marks = 2 * (chunks + shared + 1);  // at rest, and before 0.10.0 at a write
  return bytes + (shared * max_head_bytes) + (marks * kRecordHeaderBytes);
}

std::map<SegmentId, SegmentWaste> SpaceSurvey::Finish(SegmentTable* segments,
                                                      bool frees_holes) const {
  std::map<SegmentId, SegmentWaste> found;
  for (const auto& [id, tally] : tallies_) {
    SegmentWaste waste{.summary = tally.segment.summary, .has_dead_chunks = tally.HasDeadChunks()};
    if (waste.has_dead_chunks && frees_holes) waste.hole_bytes = BytesOfHoles(id, segments);
    const std::uint64_t stored = StoredBytes(tally.segment, waste);
    waste.dead_bytes = stored - std::min(stored, tally.LiveBytes());
    if (waste.dead_bytes > 0 || waste.has_dead_chunks) found[id] = waste;
  }
  return found;
}

}  // namespace carillon
