#include "storage/scrubber.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

namespace carillon {
namespace {

// A scrub that cannot follow the writes still returns, so that the node can stop.
constexpr std::uint64_t kMaxScrubCatchUpBytes = std::uint64_t{4} << 30;

ScrubPosition StartOfNext(SegmentId segment) {
  return {.segment = SegmentId(segment.value() + 1), .offset = 0};
}

}  // namespace

Status Scrubber::Scrub(std::uint64_t bytes, std::uint64_t appended_bytes) {
  const std::uint64_t written = appended_bytes - std::exchange(appended_before_, appended_bytes);
  ScrubPosition at = BeginStep(bytes);
  const StatusOr<bool> is_at_end = ReadFrom(&at, Budget(bytes, written, at));
  EndStep(at, is_at_end.value_or(false));
  return is_at_end.status();
}

ScrubPosition Scrubber::BeginStep(std::uint64_t bytes) {
  const CheckedLock lock(&mutex_);
  if (round_left_ == 0) resting_at_.reset();
  // A round that a restart has interrupted does not pass here, so no rest follows it.
  if (!resting_at_ && progress_.at == ScrubPosition()) {
    round_left_ = parts_.options->scrub_round_bytes;
  }
  round_left_ -= std::min(round_left_, bytes);
  return resting_at_.value_or(progress_.at);
}

void Scrubber::EndStep(const ScrubPosition& at, bool is_at_end) {
  const std::uint64_t now = WallSeconds(parts_.options->clock->WallNow());
  const CheckedLock lock(&mutex_);
  if (resting_at_) {
    resting_at_ = at;
  } else if (is_at_end) {
    resting_at_ = at;
    progress_ = {.at = {}, .scrubbed_at = now};
  } else {
    progress_.at = at;
  }
}

// A round that would take too many calls also reads as much as was `written` since the last call.
std::uint64_t Scrubber::Budget(std::uint64_t bytes, std::uint64_t written,
                               const ScrubPosition& at) const {
  if (parts_.segments->totals().sealed_bytes / Store::kMaxScrubCalls <= bytes) return bytes;
  const std::uint64_t too_many = (bytes + 1) * Store::kMaxScrubCalls;
  if (parts_.segments->SealedBytesFrom(at.segment, too_many) < too_many) return bytes;
  return bytes + std::min(written, kMaxScrubCatchUpBytes);
}

// An error skips its segment. Otherwise no later segment would ever be read.
StatusOr<bool> Scrubber::ReadFrom(ScrubPosition* at, std::uint64_t bytes) {
  std::uint64_t read = 0;
  for (auto id = parts_.segments->NextSealed(at->segment); id;
       id = parts_.segments->NextSealed(StartOfNext(*id).segment)) {
    const auto opened = parts_.segments->Open(*id);
    if (!opened.ok()) continue;  // the SegmentTable reports it
    const auto file = parts_.options->files->OpenUncached(parts_.directory->SegmentPath(*id));
    if (file.status().code() == StatusCode::kNotFound) continue;  // removed meanwhile
    const std::uint64_t from = std::max(kSegmentHeaderBytes, *id == at->segment ? at->offset : 0);
    *at = StartOfNext(*id);
    RETURN_IF_ERROR(file.status());
    const bool has_dead_chunks = HasDeadChunks(*id);
    SegmentScanner scanner = SegmentScanner::ForScrub(file->get(), (*opened)->header(), from);
    while (true) {
      const auto item = scanner.Next();
      if (!item.ok()) return Annotate(item.status(), fmt::format("segment {}", *id));
      if (item->kind == ScanItem::Kind::kEnd) break;
      NoteDamageOf(*item, *id);
      if (has_dead_chunks) EraseIfRemoved(*item, *id);
      read += item->limit - item->offset;
      if (read < bytes) continue;
      *at = {.segment = *id, .offset = item->limit};
      return false;
    }
  }
  return true;
}

bool Scrubber::HasDeadChunks(SegmentId segment) const {
  const CheckedLock lock(&mutex_);
  return with_dead_chunks_.contains(segment);
}

// Tells the ledger whether the item is whole, or is damaged and still needed.
void Scrubber::NoteDamageOf(const ScanItem& item, SegmentId segment) {
  const bool is_torn = item.kind == ScanItem::Kind::kDamage;
  if (!is_torn && item.value_status.ok()) {
    parts_.damage->NoteWhole({.segment = segment, .offset = item.offset});
    return;
  }
  if (IsDead(item, segment) || parts_.damage->HasEnded(segment, item.offset, item.limit) ||
      !parts_.segments->IsHere(segment)) {
    return;
  }
  parts_.damage->Note({.segment = segment,
                       .offset = item.offset,
                       .limit = item.limit,
                       .sequence = item.header.sequence,
                       .ring_position = item.header.ring_position,
                       .record_key = item.key,
                       .reason = is_torn ? item.reason : std::string(Message(item.value_status))});
}

// nullopt: the item is no chunk.
std::optional<Bytes> Scrubber::IndexKeyOf(const ScanItem& item) const {
  if (item.kind != ScanItem::Kind::kRecord || item.header.type != RecordType::kChunk) return {};
  const auto record_key = SplitRecordKey(item.key);
  if (!record_key.ok()) return {};
  const auto key = ParseChunkKey(record_key->key);
  if (!key.ok()) return {};
  return parts_.index->KeyAt(item.header.ring_position, record_key->bucket, *key);
}

// Whether the index no longer refers to a record: punched out, or written anew elsewhere.
bool Scrubber::IsDead(const ScanItem& item, SegmentId segment) const {
  const IndexHandle& index = *parts_.index;
  const SharedLock lock(index.mutex());
  const std::optional<Bytes> key = IndexKeyOf(item);
  if (!key) return false;
  if (!index.status().ok()) return true;  // unknown: the next round sees it
  const auto entry = index->FindChunk(*key);
  if (!entry.ok()) return false;
  const std::optional<ChunkEntry>& found = *entry;
  return !found || found->location.segment != segment || found->location.offset != item.offset;
}

// Finds the bytes that a removal has missed: in an older record of the chunk, after a power cut, or
// because an earlier release erased only whole blocks.
void Scrubber::EraseIfRemoved(const ScanItem& item, SegmentId segment) {
  // A value that was stored as zeros would be found in every round.
  if (item.is_zeros || item.header.value_bytes == 0 || parts_.puncher->has_failed()) return;
  const IndexHandle& index = *parts_.index;
  const SharedLock lock(index.mutex());
  const std::optional<Bytes> key = IndexKeyOf(item);
  if (!key || !index.status().ok()) return;
  const auto entry = index->FindChunk(*key).value_or(std::nullopt);
  if (!entry || !entry->IsRemoval() || entry->sequence < item.header.sequence) return;
  parts_.puncher->Queue(std::array{
      RecordLocation{.segment = segment,
                     .offset = item.offset,
                     .record_bytes = static_cast<std::uint32_t>(item.header.RecordBytes())}});
}

void Scrubber::SetSegmentsWithDeadChunks(std::set<SegmentId> segments) {
  const CheckedLock lock(&mutex_);
  if (!std::ranges::includes(with_dead_chunks_, segments)) round_left_ = 0;
  with_dead_chunks_ = std::move(segments);
}

void Scrubber::Load(const Index& index) {
  const Progress stored{.at = index.Scrubbed().value_or(ScrubPosition()),
                        .scrubbed_at = index.ScrubbedAt().value_or(0)};
  const CheckedLock lock(&mutex_);
  progress_ = saved_ = stored;
}

void Scrubber::Save(IndexUpdate* update) {
  const CheckedLock lock(&mutex_);
  if (progress_.at != saved_.at) update->PutScrubbed(progress_.at);
  if (progress_.scrubbed_at != saved_.scrubbed_at) update->PutScrubbedAt(progress_.scrubbed_at);
  saved_ = progress_;
}

std::uint64_t Scrubber::scrubbed_at() const {
  const CheckedLock lock(&mutex_);
  return progress_.scrubbed_at;
}

}  // namespace carillon
