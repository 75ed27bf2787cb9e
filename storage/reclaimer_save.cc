// Saves the records that outlive their segment: those that a longer ttl has extended, and the live
// ones of a merge. They are written again like new records, into the segments of their new ttl
// class. A crash in between is harmless: the next round saves those whose entries still point into
// the old segment.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include "base/model/expiry.h"
#include "base/model/progress_key.h"
#include "storage/disk.h"
#include "storage/index_codec.h"

namespace carillon {
namespace {

// Writes of clients wait while so many bytes are written.
constexpr std::size_t kBytesPerWrite = std::size_t{4} << 20;

struct SurvivalRules {
  SegmentId segment;
  const TtlChanges* changes = nullptr;
  std::uint64_t dropped_to = 0;   // records whose extended expiry is at or before it go
  bool merges = false;            // false: only extended records survive
  bool forgets_progress = false;  // as in MergePlan
};

// Collects the records that outlive one segment, as writes. Chunks get no value yet. Consecutive
// lines of a second become one commit.
class SurvivingRecords {
 public:
  SurvivingRecords(const Index* index, const SurvivalRules& rules)
      : index_(index), lookup_(index, nullptr, IndexUpdate::Purpose::kLookAhead), rules_(rules) {}

  StatusOr<std::vector<WriteRequest>> Find(const SegmentKeys& keys) && {
    for (const SegmentKey& key : keys) {
      if (!rules_.merges && !rules_.changes->contains(key.bucket)) continue;
      RETURN_IF_ERROR(std::visit([&](const auto& name) { return Add(key, name); }, key.name));
    }
    return std::move(writes_);
  }

 private:
  // nullopt: the record goes with its segment.
  std::optional<std::uint64_t> NewTtl(const SegmentKey& key, Epoch epoch,
                                      std::uint64_t expire_at) const {
    const std::uint64_t extended = ExtendedExpiry(*rules_.changes, key.bucket, epoch, expire_at);
    if (extended == expire_at && !rules_.merges) return std::nullopt;
    if (IsExpired(extended, rules_.dropped_to)) return std::nullopt;
    return extended == 0 ? 0 : extended - epoch.value();
  }

  bool ForgetsIfRemoved(const SegmentKey& key, const ChunkKey& chunk) const {
    return rules_.forgets_progress && IsProgressKey(key.bucket, chunk);
  }

  Status Add(const SegmentKey& key, const SegmentKey::Chunk& chunk) {
    ASSIGN_OR_RETURN(const auto entry, lookup_.FindChunk(key.partition, key.bucket, chunk.key));
    if (!entry || entry->location.segment != rules_.segment) return OkStatus();
    const std::optional<std::uint64_t> ttl = NewTtl(key, chunk.key.epoch, entry->expire_at);
    if (!ttl || (entry->IsRemoval() && ForgetsIfRemoved(key, chunk.key))) return OkStatus();
    ChunkWrite& write = writes_.emplace_back().chunk.emplace();
    write.place = {.partition = key.partition,
                   .ring_position = ChunkPosition(key.bucket, chunk.key)};
    write.bucket = key.bucket;
    write.key = chunk.key;
    write.ttl_seconds = *ttl;
    return OkStatus();
  }

  Status Add(const SegmentKey& key, const SegmentKey::Line& line) {
    ASSIGN_OR_RETURN(const auto entry, lookup_.FindLine(key.partition, key.bucket, line.key));
    if (!entry || entry->segment != rules_.segment) return OkStatus();
    const std::optional<std::uint64_t> ttl = NewTtl(key, line.key.epoch, entry->expire_at);
    if (!ttl) return OkStatus();
    const std::uint64_t expire_at = ExpireAt(line.key.epoch, *ttl);
    const bool forgets = ForgetsIfRemoved(key, line.key);
    if (forgets && IsRemoval(line.key)) return OkStatus();
    if (!IsRemoval(line.key) && (forgets || expire_at != entry->expire_at)) {
      ASSIGN_OR_RETURN(const auto removal,
                       lookup_.FindLine(key.partition, key.bucket, RemovalOf(line.key)));
      if (removal && forgets) return OkStatus();
      // A removal in a later segment goes with its line, or a shorter ttl could end it first.
      if (removal && removal->segment != rules_.segment &&
          LaterExpiry(removal->expire_at, expire_at) == expire_at) {
        AddLine(key, removal->info, *ttl);
      }
    }
    AddLine(key, entry->info, *ttl);
    return OkStatus();
  }

  Status Add(const SegmentKey& key, const ClaimId& id) {
    if (!rules_.merges) return OkStatus();
    ASSIGN_OR_RETURN(const auto entry, lookup_.FindClaim(key.partition, key.bucket, id));
    if (!entry || entry->segment != rules_.segment) return OkStatus();
    if (IsExpired(entry->expire_at, rules_.dropped_to)) return OkStatus();
    std::optional<ClaimsWrite>* write = writes_.empty() ? nullptr : &writes_.back().claims;
    if (write == nullptr || !*write || claims_sequence_ != entry->sequence) {
      claims_sequence_ = entry->sequence;
      write = &writes_.emplace_back().claims;
      *write = ClaimsWrite{.bucket = key.bucket,
                           .mode = ClaimMode::kCopy,
                           .set = {.owner = entry->owner,
                                   .claimed_at = entry->claimed_at,
                                   .expire_at = entry->expire_at,
                                   .decided = entry->decided,
                                   .claims = {}}};
    }
    (*write)->set.claims.push_back({.id = id, .ring_position = ClaimPosition(key.bucket, id)});
    return OkStatus();
  }

  // The log must keep the last seal of a writer, for an index that is rebuilt.
  Status Add(const SegmentKey& key, const SegmentKey::WriterMark& mark) {
    ASSIGN_OR_RETURN(const WriterSeal last,
                     index_->SealOf(SealMetaKey(key.bucket, mark.dc, mark.seal.writer)));
    const std::optional<std::uint64_t> ttl = NewTtl(key, mark.second, mark.expire_at);
    if (ttl && last.sealed == mark.seal.epoch)
      CommitOf(key, mark.second, mark.dc, *ttl).seal = mark.seal;
    return OkStatus();
  }

  void AddLine(const SegmentKey& key, const ChunkInfo& line, std::uint64_t ttl) {
    // Several commits may name a chunk.
    if (!lines_.insert(ChunkIndexKey(key.partition, key.bucket, line.key)).second) return;
    CommitOf(key, line.key.epoch, line.key.dc, ttl).chunks.push_back(line);
  }

  // The last write, if it is a commit that can take more, or else a new one.
  Commit& CommitOf(const SegmentKey& key, Epoch epoch, const std::string& dc, std::uint64_t ttl) {
    if (!writes_.empty()) {
      std::optional<CommitWrite>& last = writes_.back().commit;
      if (last && last->ttl_seconds == ttl && last->commit.bucket == key.bucket &&
          last->commit.epoch == epoch && last->commit.dc == dc && !last->commit.seal &&
          last->commit.chunks.size() < kMaxChunksPerCommit) {
        return last->commit;
      }
    }
    CommitWrite& write = writes_.emplace_back().commit.emplace();
    write.place = {.partition = key.partition,
                   .ring_position = ManifestPosition(key.bucket, epoch, dc)};
    write.commit = {.bucket = key.bucket, .epoch = epoch, .dc = dc, .chunks = {}};
    write.ttl_seconds = ttl;
    write.merges = true;
    return write.commit;
  }

  const Index* index_;
  IndexUpdate lookup_;
  SurvivalRules rules_;
  std::vector<WriteRequest> writes_;
  std::set<Bytes> lines_;              // in writes_
  std::uint64_t claims_sequence_ = 0;  // of the record that the last claim came from
};

}  // namespace

Status Reclaimer::SaveRecords(const SegmentKeys& keys, const Removal& removal) {
  const SegmentId segment = removal.entry.id;
  const bool merges = removal.reason == DropReason::kMerge;
  const std::shared_ptr<const TtlChanges> changes = disk_->ttl_changes();
  // An extended record gets the same grace as any other: a further raise may be on its way here.
  // The time is that of the plan, when the clock was known to be right.
  const std::uint64_t now = std::min(NowSeconds(), round_.planned_at);
  const SurvivalRules rules{.segment = segment,
                            .changes = changes.get(),
                            .dropped_to = now - std::min(now, options_->expiry_grace_seconds),
                            .merges = removal.reason != DropReason::kExpired,
                            .forgets_progress = removal.forgets_progress};
  ASSIGN_OR_RETURN(std::vector<WriteRequest> found, index_->Read([&](const Index& index) {
    return SurvivingRecords(&index, rules).Find(keys);
  }));
  std::vector<WriteRequest> batch;
  std::size_t bytes = 0;
  Status new_damage;
  for (WriteRequest& request : found) {
    if (std::optional<ChunkWrite>& write = request.chunk) {
      const ChunkRef ref{
          .partition = write->place.partition, .bucket = write->bucket, .key = write->key};
      ASSIGN_OR_RETURN(const auto whole, disk_->StatChunks({ref}));
      StatusOr<StoredChunk> chunk = disk_->ReadChunk(ref, Disk::IfExpired::kRead);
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
  RETURN_IF_ERROR(WriteAgain(std::move(batch), segment));
  return new_damage;
}

Status Reclaimer::WriteAgain(std::vector<WriteRequest> requests, SegmentId from) {
  if (requests.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const std::uint64_t bytes,
                   disk_->WriteAgain(round_.version, std::move(requests), from));
  merged_bytes_ += bytes;
  return OkStatus();
}

}  // namespace carillon
