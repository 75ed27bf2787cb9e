// Saves the records that outlive their segment: those that a longer ttl has extended, and the live
// ones of a merge. They are written again like new records, into the segments of their new ttl
// class. A crash in between is harmless: the next round saves those whose entries still point into
// the old segment.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "base/model/expiry.h"
#include "base/model/progress_key.h"
#include "storage/disk.h"

namespace carillon {
namespace {

// Writes of clients wait while so many bytes are written.
constexpr std::size_t kBytesPerWrite = std::size_t{4} << 20;

// The records that outlive one segment, as writes.
class SurvivingRecords {
 public:
  // Leaves out the records whose extended expiry is at or before `dropped_to`. Null `changes`: the
  // segment is merged, so that all records survive but replaced progress.
  SurvivingRecords(const TtlChanges* changes, SegmentId segment, std::uint64_t dropped_to)
      : changes_(changes), segment_(segment), dropped_to_(dropped_to) {}

  // Chunks get no value yet. Consecutive lines of a second become one commit.
  StatusOr<std::vector<WriteRequest>> Find(const Index& index, const SegmentKeys& keys) const {
    const IndexUpdate lookup(&index, nullptr, IndexUpdate::Purpose::kLookAhead);
    std::vector<WriteRequest> writes;
    for (const SegmentKey& key : keys) {
      if (changes_ == nullptr) {
        RETURN_IF_ERROR(AddIfLive(lookup, key, &writes));
        continue;
      }
      if (!changes_->contains(key.bucket)) continue;
      if (const auto* chunk = std::get_if<SegmentKey::Chunk>(&key.name)) {
        ASSIGN_OR_RETURN(const auto entry, lookup.FindChunk(key.partition, key.bucket, chunk->key));
        if (entry && entry->location.segment == segment_)
          AddChunk(key, chunk->key, *entry, &writes);
      } else if (const auto* line = std::get_if<SegmentKey::Line>(&key.name)) {
        ASSIGN_OR_RETURN(const auto entry, lookup.FindLine(key.partition, key.bucket, line->key));
        if (!entry || entry->segment != segment_) continue;
        const std::optional<std::uint64_t> ttl = NewTtl(key, line->key.epoch, entry->expire_at);
        if (!ttl) continue;
        // A removal in a later segment goes with its line, or a shorter ttl could end it first.
        if (!IsRemoval(line->key)) {
          ASSIGN_OR_RETURN(const auto removal,
                           lookup.FindLine(key.partition, key.bucket, RemovalOf(line->key)));
          const std::uint64_t expire_at = ExpireAt(line->key.epoch, *ttl);
          if (removal && removal->segment != segment_ &&
              LaterExpiry(removal->expire_at, expire_at) == expire_at) {
            AddLine(key, removal->info, *ttl, &writes);
          }
        }
        AddLine(key, entry->info, *ttl, &writes);
      }
    }
    return writes;
  }

 private:
  Status AddIfLive(const IndexUpdate& lookup, const SegmentKey& key,
                   std::vector<WriteRequest>* writes) const {
    if (const auto* chunk = std::get_if<SegmentKey::Chunk>(&key.name)) {
      ASSIGN_OR_RETURN(const auto entry, lookup.FindChunk(key.partition, key.bucket, chunk->key));
      if (!entry || entry->location.segment != segment_) return OkStatus();
      if (entry->IsRemoval() && IsProgressKey(key.bucket, chunk->key)) return OkStatus();
      AddChunk(key, chunk->key, *entry, writes);
      return OkStatus();
    }
    const auto* line = std::get_if<SegmentKey::Line>(&key.name);
    if (line == nullptr) return FailedPrecondition("it holds event ids that never expire");
    ASSIGN_OR_RETURN(const auto entry, lookup.FindLine(key.partition, key.bucket, line->key));
    if (!entry || entry->segment != segment_) return OkStatus();
    if (IsProgressKey(key.bucket, line->key)) {
      if (IsRemoval(line->key)) return OkStatus();
      ASSIGN_OR_RETURN(const auto removal,
                       lookup.FindLine(key.partition, key.bucket, RemovalOf(line->key)));
      if (removal) return OkStatus();
    }
    AddLine(key, entry->info, /*ttl=*/0, writes);
    return OkStatus();
  }

  // nullopt: the record goes with its segment.
  std::optional<std::uint64_t> NewTtl(const SegmentKey& key, Epoch epoch,
                                      std::uint64_t expire_at) const {
    if (changes_ == nullptr) return 0;
    const std::uint64_t extended = ExtendedExpiry(*changes_, key.bucket, epoch, expire_at);
    if (extended == expire_at || IsExpired(extended, dropped_to_)) return std::nullopt;
    return extended == 0 ? 0 : extended - epoch.value();
  }

  void AddChunk(const SegmentKey& key, const ChunkKey& chunk, const ChunkEntry& entry,
                std::vector<WriteRequest>* writes) const {
    const std::optional<std::uint64_t> ttl = NewTtl(key, chunk.epoch, entry.expire_at);
    if (!ttl) return;
    ChunkWrite& write = writes->emplace_back().chunk.emplace();
    write.place = {.partition = key.partition, .ring_position = ChunkPosition(key.bucket, chunk)};
    write.bucket = key.bucket;
    write.key = chunk;
    write.ttl_seconds = *ttl;
  }

  static void AddLine(const SegmentKey& key, const ChunkInfo& line, std::uint64_t ttl,
                      std::vector<WriteRequest>* writes) {
    const ChunkKey& chunk = line.key;
    if (!writes->empty()) {
      std::optional<CommitWrite>& last = writes->back().commit;
      if (last && last->ttl_seconds == ttl && last->commit.bucket == key.bucket &&
          last->commit.epoch == chunk.epoch && last->commit.dc == chunk.dc &&
          last->commit.chunks.size() < kMaxChunksPerCommit) {
        last->commit.chunks.push_back(line);
        return;
      }
    }
    writes->emplace_back().commit = CommitWrite{
        .place = {.partition = key.partition,
                  .ring_position = ManifestPosition(key.bucket, chunk.epoch, chunk.dc)},
        .commit = {.bucket = key.bucket, .epoch = chunk.epoch, .dc = chunk.dc, .chunks = {line}},
        .ttl_seconds = ttl,
        .merges = true};
  }

  const TtlChanges* changes_;
  SegmentId segment_;
  std::uint64_t dropped_to_;
};

}  // namespace

void Disk::SetTtlChanges(std::shared_ptr<const TtlChanges> changes) {
  const std::scoped_lock lock(ttl_changes_mutex_);
  ttl_changes_ = std::move(changes);
}

std::shared_ptr<const TtlChanges> Disk::ttl_changes() const {
  const std::scoped_lock lock(ttl_changes_mutex_);
  return ttl_changes_;
}

bool Disk::HasChunkExpired(const ChunkRef& ref, const ChunkEntry& entry) const {
  const std::uint64_t now = NowSeconds();
  return IsExpired(entry.expire_at, now) &&
         IsExpired(ExtendedExpiry(*ttl_changes(), ref.bucket, ref.key.epoch, entry.expire_at), now);
}

Status Disk::SaveRecords(const SegmentKeys& keys, const Doomed& doomed) {
  const SegmentId segment = doomed.entry.id;
  const bool merges = doomed.reason == DropReason::kMerge;
  const std::shared_ptr<const TtlChanges> changes = ttl_changes();
  // An extended record gets the same grace as any other: a further raise may be on its way here.
  const std::uint64_t now = NowSeconds();
  const SurvivingRecords records(merges ? nullptr : changes.get(), segment,
                                 now - std::min(now, options_.expiry_grace_seconds));
  ASSIGN_OR_RETURN(std::vector<WriteRequest> found,
                   WithIndex([&](const Index& index) { return records.Find(index, keys); }));
  std::vector<WriteRequest> batch;
  std::size_t bytes = 0;
  Status new_damage;
  for (WriteRequest& request : found) {
    if (std::optional<ChunkWrite>& write = request.chunk) {
      const ChunkRef ref{
          .partition = write->place.partition, .bucket = write->bucket, .key = write->key};
      ASSIGN_OR_RETURN(const auto whole, StatChunks({ref}));
      StatusOr<StoredChunk> chunk = ReadChunk(ref, IfExpired::kRead);
      const StatusCode code = chunk.status().code();
      // A read error may pass, so the next round tries once more. If the chunk stays damaged,
      // anti-entropy fetches it from another replica once its entry is gone. A merge can wait for
      // the repair instead, since this may be the only record of the damage.
      if (code == StatusCode::kDataLoss && (whole.front() || merges)) new_damage = chunk.status();
      if (code == StatusCode::kNotFound || code == StatusCode::kDataLoss) continue;
      RETURN_IF_ERROR(chunk.status());
      bytes += chunk->value.size();
      write->value_crc = chunk->value_crc;
      write->value = Rope(std::move(chunk->value));
    }
    batch.push_back(std::move(request));
    if (bytes < kBytesPerWrite) continue;
    RETURN_IF_ERROR(WriteAgain(std::exchange(batch, {}), segment));
    bytes = 0;
  }
  RETURN_IF_ERROR(WriteAgain(batch, segment));
  return new_damage;
}

Status Disk::WriteAgain(std::span<const WriteRequest> requests, SegmentId from) {
  if (requests.empty()) return OkStatus();
  const std::unique_lock writing = LockWrites();
  const std::shared_lock lock(index_mutex_);
  RETURN_IF_ERROR(CheckVersion(expiry_.version));
  for (const WriteOutcome& outcome : WriteBatch(requests, from)) {
    // ALREADY_EXISTS: a removal, or the committed bytes, have replaced the chunk meanwhile.
    if (outcome.status.code() != StatusCode::kAlreadyExists) RETURN_IF_ERROR(outcome.status);
  }
  return OkStatus();
}

}  // namespace carillon
