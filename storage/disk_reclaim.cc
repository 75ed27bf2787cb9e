// The changes of log and index that the Reclaimer asks for. Each runs between two writes.
#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/model/expiry.h"
#include "storage/disk.h"

namespace carillon {
namespace {

// Takes out of `request` what was dropped or replaced since it was found in the segment `from`.
// False: nothing is left.
StatusOr<bool> KeepUnchanged(const IndexUpdate& lookup, SegmentId from,
                             std::uint32_t partition_bits, WriteRequest* request) {
  if (const std::optional<ChunkWrite>& write = request->chunk) {
    ASSIGN_OR_RETURN(const auto entry,
                     lookup.FindChunk(write->place.partition, write->bucket, write->key));
    return entry && entry->location.segment == from;
  }
  if (std::optional<CommitWrite>& write = request->commit) {
    Commit& commit = write->commit;
    for (ChunkInfo& line : std::exchange(commit.chunks, {})) {
      ASSIGN_OR_RETURN(const auto entry,
                       lookup.FindLine(write->place.partition, commit.bucket, line.key));
      if (entry && (entry->segment == from || IsRemoval(line.key)))
        commit.chunks.push_back(std::move(line));
    }
    return !commit.chunks.empty() || commit.seal;
  }
  std::optional<ClaimsWrite>& write = request->claims;
  if (!write) return false;
  for (const PlacedClaim& claim : std::exchange(write->set.claims, {})) {
    const PartitionId partition = PartitionAt(claim.ring_position, partition_bits);
    ASSIGN_OR_RETURN(const auto entry, lookup.FindClaim(partition, write->bucket, claim.id));
    if (entry && entry->segment == from) write->set.claims.push_back(claim);
  }
  return !write->set.claims.empty();
}

}  // namespace

// Whoever waits gets write_mutex_ next, though its holder asks for it again at once.
std::unique_lock<std::mutex> Disk::LockWrites() {
  const std::scoped_lock turn(write_turn_mutex_);
  return std::unique_lock(write_mutex_);
}

Status Disk::CheckVersion(const IndexVersion& version) const {
  if (index_.status().ok() && Writable().ok() && version == index_.version()) return OkStatus();
  return MakeStatus(StatusCode::kAborted, "the index has failed, or was replaced");
}

std::optional<IndexVersion> Disk::WritableVersion() const {
  const SharedLock lock(index_.mutex());
  return CheckVersion(index_.version()).ok() ? std::optional(index_.version()) : std::nullopt;
}

Status Disk::ChangeIndex(const IndexVersion& version, const std::function<Status(Index*)>& change) {
  const std::unique_lock writing = LockWrites();
  const SharedLock lock(index_.mutex());
  RETURN_IF_ERROR(CheckVersion(version));
  Status status = change(index_.get());
  KeepIndex(status);
  return status;
}

Status Disk::AfterFlush(const IndexVersion& version, const std::function<Status()>& work) {
  const SharedLock lock(index_.mutex());
  RETURN_IF_ERROR(CheckVersion(version));
  const Status flushed = index_->Flush();
  KeepIndex(flushed);
  RETURN_IF_ERROR(flushed);
  return work();
}

Status Disk::MarkDoomed(const IndexVersion& version, SegmentEntry entry) {
  entry.summary.forever = false;
  entry.summary.max_expire_at = 0;
  return ChangeIndex(version, [&](Index* index) {
    IndexUpdate update(index);
    RegisterSegments(&update);  // or a later batch would replace the mark
    update.PutSegment(entry);
    return index->Apply(&update);
  });
}

Status Disk::MarkEmptied(const IndexVersion& version, SegmentEntry entry, bool has_file) {
  entry.summary = {};
  return ChangeIndex(version, [&](Index* index) -> Status {
    IndexUpdate update(index);
    update.PutSegment(entry);
    damage_.ForgetSegment(entry.id, &update);
    RETURN_IF_ERROR(index->Apply(&update));
    if (has_file) segments_.Update(entry);
    return OkStatus();
  });
}

StatusOr<std::uint64_t> Disk::WriteAgain(const IndexVersion& version,
                                         std::vector<WriteRequest> requests, SegmentId from) {
  const std::unique_lock writing = LockWrites();
  const SharedLock lock(index_.mutex());
  RETURN_IF_ERROR(CheckVersion(version));
  const IndexUpdate lookup(index_.get(), nullptr, IndexUpdate::Purpose::kLookAhead);
  for (WriteRequest& request : std::exchange(requests, {})) {
    ASSIGN_OR_RETURN(const bool is_left,
                     KeepUnchanged(lookup, from, index_.partition_bits(), &request));
    if (is_left) requests.push_back(std::move(request));
  }
  const std::uint64_t before = appended_bytes_;
  for (const WriteOutcome& outcome : WriteBatch(requests, from)) RETURN_IF_ERROR(outcome.status);
  return appended_bytes_ - before;
}

bool Disk::PunchStep() {
  const SharedLock lock(index_.mutex());
  return CheckVersion(index_.version()).ok() && puncher_.PunchQueued();
}

void Disk::SetTtlChanges(std::shared_ptr<const TtlChanges> changes) {
  const CheckedLock lock(&mutex_);
  ttl_changes_ = std::move(changes);
}

std::shared_ptr<const TtlChanges> Disk::ttl_changes() const {
  const CheckedLock lock(&mutex_);
  return ttl_changes_;
}

bool Disk::HasChunkExpired(const ChunkRef& ref, const ChunkEntry& entry) const {
  const std::uint64_t now = NowSeconds();
  return IsExpired(entry.expire_at, now) &&
         IsExpired(ExtendedExpiry(*ttl_changes(), ref.bucket, ref.key.epoch, entry.expire_at), now);
}

bool Disk::IsHereOrJustRemoved(SegmentId segment) const {
  if (segments_.IsHere(segment)) return true;
  return !segments_.IsMissing(segment) && reclaimer_.WasJustRemoved(segment);
}

}  // namespace carillon
