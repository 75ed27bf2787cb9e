#include <algorithm>
#include <map>

#include "base/check.h"
#include "base/checksum.h"
#include "base/invariant.h"
#include "base/model/event_origin.h"
#include "base/model/expiry.h"
#include "base/model/removed_chunk.h"
#include "base/process/log.h"
#include "base/reason.h"
#include "storage/planned_write.h"

namespace carillon {
namespace {

constexpr int kMaxWriteFailures = 3;  // in a row: then the disk is to be opened again

SyncMode SyncOf(const WriteRequest& request) {
  if (request.chunk) return request.chunk->sync;
  return request.commit ? request.commit->sync : request.claims->sync;
}

bool UsesReserve(const WriteRequest& request) {
  if (request.chunk) return request.chunk->uses_reserve;
  return request.commit ? request.commit->uses_reserve : request.claims->uses_reserve;
}

// Of claims: at least a second, so that they are of a class that expires.
std::uint64_t TtlOf(const ClaimSet& set) {
  if (set.expire_at == 0) return 0;
  return set.expire_at > set.claimed_at ? set.expire_at - set.claimed_at : 1;
}

Bytes RecordKeyOf(std::string_view bucket, std::string_view key) {
  Bytes record_key(bucket);
  record_key.push_back('\0');
  record_key.append(key);
  return record_key;
}

bool HasRemovals(const Commit& commit) {
  return std::any_of(commit.chunks.begin(), commit.chunks.end(),
                     [](const ChunkInfo& chunk) { return IsRemoval(chunk.key); });
}

// Refuses a new remainder of a chunk that is removed already: the commit was made from an old list,
// and would bring back deleted events, or double the others.
Status CheckRemainders(const Commit& commit, PartitionId partition, const IndexUpdate& overlay) {
  const auto adds = [](const ChunkInfo& line) { return !IsRemoval(line.key); };
  if (std::none_of(commit.chunks.begin(), commit.chunks.end(), adds)) return OkStatus();
  for (const ChunkInfo& removal : commit.chunks) {
    if (adds(removal)) continue;
    ASSIGN_OR_RETURN(const auto removed, overlay.FindLine(partition, commit.bucket, removal.key));
    if (!removed) continue;
    const ChunkKey old = RemovedBy(removal.key);
    for (const ChunkInfo& chunk : commit.chunks) {
      if (!adds(chunk) || !IsRemainderOf(chunk.key, old)) continue;
      ASSIGN_OR_RETURN(const auto listed, overlay.FindLine(partition, commit.bucket, chunk.key));
      if (listed) continue;
      return WithReason(AlreadyExists("another deletion has changed chunk {} meanwhile: try again",
                                      ToString(old)),
                        ErrorReason::kRivalDeletion);
    }
  }
  return OkStatus();
}

// Whether the request does nothing but remove chunks: a full disk takes it.
bool OnlyRemoves(const WriteRequest& request) {
  if (request.chunk) return request.chunk->value.size() == 0;
  return request.commit && !request.commit->commit.chunks.empty() &&
         std::all_of(request.commit->commit.chunks.begin(), request.commit->commit.chunks.end(),
                     [](const ChunkInfo& chunk) { return IsRemoval(chunk.key); });
}

RecordToAppend ChunkRecord(const ChunkWrite& write, std::uint64_t expire_at) {
  RecordToAppend record;
  record.key = RecordKeyOf(write.bucket, ToString(write.key));
  record.value = &write.value;
  record.header = {.type = RecordType::kChunk,
                   .key_bytes = static_cast<std::uint16_t>(record.key.size()),
                   .value_bytes = static_cast<std::uint32_t>(write.value.size()),
                   .epoch = write.key.epoch.value(),
                   .expire_at = expire_at,
                   .value_crc = write.value_crc,
                   .ring_position = write.place.ring_position,
                   .removes = write.value.size() == 0};
  return record;
}

RecordToAppend CommitRecord(const CommitWrite& write, std::uint64_t expire_at, const Rope* value,
                            std::uint32_t value_crc) {
  RecordToAppend record;
  record.key = RecordKeyOf(write.commit.bucket, ManifestKey(write.commit.epoch, write.commit.dc));
  record.value = value;
  record.header = {.type = RecordType::kManifest,
                   .key_bytes = static_cast<std::uint16_t>(record.key.size()),
                   .value_bytes = static_cast<std::uint32_t>(value->size()),
                   .epoch = write.commit.epoch.value(),
                   .expire_at = expire_at,
                   .value_crc = value_crc,
                   .ring_position = write.place.ring_position,
                   .removes = HasRemovals(write.commit)};
  return record;
}

// What was "there already" may have been there only in this very batch: when a part of it fails,
// none of those is acknowledged.
void FailDuplicates(const Status& status, std::vector<WriteOutcome>* outcomes) {
  for (WriteOutcome& outcome : *outcomes) {
    if (outcome.status.ok() && outcome.already_stored) outcome.status = status;
  }
}

}  // namespace

IndexUpdate Disk::NewUpdate(IndexUpdate::Purpose purpose) const {
  return IndexUpdate(
      index_.get(),
      [this](SegmentId id) {
        // 0: of this very batch.
        return id == SegmentId(0) || segments_.IsHere(id);
      },
      purpose);
}

// Looks up all chunks of a batch at once, and the claims of each request.
Status Disk::FetchEntries(std::span<const WriteRequest> requests, IndexUpdate* overlay) const {
  std::vector<Bytes> keys;
  for (const WriteRequest& request : requests) {
    if (request.claims) {
      RETURN_IF_ERROR(overlay->FetchClaims(request.claims->bucket, request.claims->set.claims,
                                           index_.partition_bits()));
    }
    if (!request.chunk) continue;
    const ChunkWrite& write = *request.chunk;
    keys.push_back(index_.KeyAt(write.place.ring_position, write.bucket, write.key));
  }
  return overlay->FetchChunks(keys);
}

LogStream* Disk::StreamOf(std::uint32_t ttl_class) {
  auto& stream = streams_[ttl_class];
  if (stream == nullptr) stream = std::make_unique<LogStream>(&log_, ttl_class);
  return stream.get();
}

// Whether an entry's record is there and whole. It is read: "already stored" is an acknowledgement,
// and an index made anew from heads alone may know records whose values are damaged.
bool Disk::IsServed(const ChunkWrite& write, const ChunkEntry& entry) const {
  if (entry.location.segment == SegmentId(0)) return true;  // of this very batch
  const auto reader = segments_.Open(entry.location.segment);
  if (!reader.ok() || damage_.IsQuarantined(entry.location)) return false;
  const std::uint64_t expire_at = ExpireAt(write.key.epoch, write.ttl_seconds);
  if (RenewsExpired(entry.expire_at, expire_at, NowSeconds())) return false;
  const auto record = (*reader)->Read(entry.location);
  const Bytes record_key = RecordKeyOf(write.bucket, ToString(write.key));
  const bool whole =
      record.ok() && record->key == record_key && record->header.value_crc == entry.value_crc;
  if (!whole) {
    damage_.Note({.segment = entry.location.segment,
                  .offset = entry.location.offset,
                  .limit = entry.location.offset + entry.location.record_bytes,
                  .sequence = entry.sequence,
                  .ring_position = write.place.ring_position,
                  .record_key = record_key,
                  .reason = ToString(record.status())});
  }
  return whole;
}

// Whether the chunk is to be appended; if not, `outcome` says why.
bool Disk::PlanChunk(const ChunkWrite& write, std::optional<SegmentId> leaving,
                     IndexUpdate* overlay, WriteOutcome* outcome, PlannedItem* item) const {
  const PartitionId partition = index_.PartitionOf(write.place.ring_position);
  const bool removes = write.value.size() == 0;
  std::uint64_t expire_at = ExpireAt(write.key.epoch, write.ttl_seconds);
  const auto before = overlay->FindChunk(partition, write.bucket, write.key);
  outcome->status = before.status();
  if (!before.ok()) return false;
  if (*before) {
    const ChunkEntry& entry = **before;
    const bool differs =
        entry.value_crc != write.value_crc || entry.value_bytes != write.value.size();
    if (entry.IsRemoval() && !removes) {
      outcome->status = IsNumberOfRemoved(write.key);
      return false;
    }
    // It must outlive what it removes.
    if (removes) expire_at = LaterExpiry(expire_at, entry.expire_at);
    if (differs && !write.replaces && !removes) {
      outcome->status = AlreadyExists("{} holds other bytes: crc {:08x}, these have {:08x}",
                                      ToString(write.key), entry.value_crc, write.value_crc);
      return false;
    }
    const bool replaces =
        differs || (write.replaces && LaterExpiry(entry.expire_at, expire_at) != entry.expire_at);
    // Records of one batch are ordered within a ttl class alone: the later record would not be the
    // one that counts.
    if (replaces && entry.location.segment == SegmentId(0) && entry.expire_at != expire_at) {
      outcome->status = Unavailable(
          "chunk {} is being written by another request with other bytes and another ttl",
          ToString(write.key));
      return false;
    }
    item->repairs = replaces || entry.location.segment == leaving || !IsServed(write, entry);
    item->repaired = entry.location;
    outcome->already_stored = !item->repairs;
    if (!item->repairs) return false;
  }
  item->expire_at = expire_at;
  overlay->PutChunk(partition, write.bucket, write.key,
                    {.value_bytes = static_cast<std::uint32_t>(write.value.size()),
                     .value_crc = write.value_crc,
                     .expire_at = expire_at},
                    *before);
  return true;
}

// The lines of removed chunks are refused, but for those that another home has; a line that removes
// a chunk must not expire before that chunk's own.
Status Disk::PlanRemovals(const CommitWrite& write, const IndexUpdate& overlay,
                          std::uint64_t* expire_at) const {
  const PartitionId partition = index_.PartitionOf(write.place.ring_position);
  for (const ChunkInfo& chunk : write.commit.chunks) {
    const bool removes = IsRemoval(chunk.key);
    if (!removes && write.merges) continue;
    const ChunkKey other = removes ? RemovedBy(chunk.key) : RemovalOf(chunk.key);
    ASSIGN_OR_RETURN(const auto line, overlay.FindLine(partition, write.commit.bucket, other));
    if (!line) continue;
    if (!removes) {
      return IsNumberOfRemoved(chunk.key);
    }
    *expire_at = LaterExpiry(*expire_at, line->expire_at);
  }
  return write.merges ? OkStatus() : CheckRemainders(write.commit, partition, overlay);
}

bool Disk::PlanCommit(const CommitWrite& write, bool moves, IndexUpdate* overlay,
                      WriteOutcome* outcome, PlannedItem* item) const {
  item->expire_at = ExpireAt(write.commit.epoch, write.ttl_seconds);
  outcome->status = PlanRemovals(write, *overlay, &item->expire_at);
  if (!outcome->status.ok()) return false;
  const PartitionId partition = index_.PartitionOf(write.place.ring_position);
  if (moves) {
    overlay->MoveLines(partition, write.commit, SegmentId(0), item->expire_at);
    return true;
  }
  const std::size_t renewed = overlay->renewed_seals();
  const auto news =
      overlay->AddCommit(partition, write.commit, SegmentId(0), item->expire_at, NowSeconds());
  outcome->status = news.status();
  outcome->already_stored = news.ok() && *news == 0;
  return news.ok() && (*news > 0 || overlay->renewed_seals() > renewed);
}

// Decides for each request, in order and as if those before it were done, whether it is refused,
// there already, or to be appended.
Disk::PlannedWrite Disk::Plan(std::span<const WriteRequest> requests,
                              std::optional<SegmentId> leaving,
                              std::vector<WriteOutcome>* outcomes) const {
  PlannedWrite plan;
  plan.leaving = leaving;
  IndexUpdate overlay = NewUpdate(IndexUpdate::Purpose::kLookAhead);  // what the index will be
  if (const Status fetched = FetchEntries(requests, &overlay); !fetched.ok()) {
    for (WriteOutcome& outcome : *outcomes) outcome.status = fetched;
    return plan;
  }
  bool repeat_syncs = false;  // a repeat is to be synced, and what it repeats may not have been
  for (std::size_t i = 0; i < requests.size(); ++i) {
    PlanOne(requests[i], i, &overlay, &plan, &(*outcomes)[i]);
    repeat_syncs =
        repeat_syncs || ((*outcomes)[i].already_stored && SyncOf(requests[i]) == SyncMode::kAlways);
  }
  if (repeat_syncs) {
    for (const auto& [ttl_class, stream] : streams_) {
      if (stream->needs_sync()) plan.classes[ttl_class];
    }
    for (auto& [ttl_class, of_class] : plan.classes) of_class.sync = true;
  }
  return plan;
}

void Disk::PlanOne(const WriteRequest& request, std::size_t place, IndexUpdate* overlay,
                   PlannedWrite* plan, WriteOutcome* outcome) const {
  const auto& [chunk, commit, claims, is_unread] = request;
  CHECK(chunk.has_value() + commit.has_value() + claims.has_value() == 1);
  // What will be refused for want of space must not look stored to those after it.
  const bool full = space_.full() && !OnlyRemoves(request) && !plan->leaving &&
                    !(UsesReserve(request) && space_.has_reserve());
  IndexUpdate alone = NewUpdate(IndexUpdate::Purpose::kLookAhead);
  IndexUpdate* seen = full ? &alone : overlay;
  std::vector<PlannedItem> items(1);
  std::uint64_t ttl_seconds = 0;
  if (claims) {
    PlanClaims(*claims, plan->leaving, seen, outcome, &items);
    ttl_seconds = TtlOf(claims->set);
  } else if (chunk) {
    if (!PlanChunk(*chunk, plan->leaving, seen, outcome, &items.front())) items.clear();
  } else {
    if (!PlanCommit(*commit, plan->leaving.has_value(), seen, outcome, &items.front()))
      items.clear();
  }
  if (items.empty()) return;
  INVARIANT(outcome->status.ok());  // a refused request leaves no record
  if (!claims && items.front().expire_at != 0) {
    const Epoch epoch = chunk ? chunk->key.epoch : commit->commit.epoch;
    ttl_seconds = items.front().expire_at - epoch.value();
  }
  if (full) {
    outcome->status = ResourceExhausted("the disk is full: {}", space_.Cause());
    return;
  }
  const PlannedItem& first = items.front();
  std::uint32_t ttl_class =
      ttl_seconds == 0 ? ClassWithoutTtl(request, first) : TtlClass(ttl_seconds);
  if (first.repairs && ttl_seconds != 0 && segments_.IsHere(first.repaired.segment)) {
    const std::uint32_t before = segments_.TtlClassOf(first.repaired.segment).value_or(ttl_class);
    ttl_class = std::max(ttl_class, before, IsEarlierClass);
  }
  auto& of_class = plan->classes[ttl_class];
  // What is removed is punched out: its removal must be on the disk by then.
  const bool removes =
      (chunk && chunk->value.size() == 0) || (commit && HasRemovals(commit->commit));
  of_class.sync = of_class.sync || removes || SyncOf(request) == SyncMode::kAlways;
  of_class.sync_soon = of_class.sync_soon || SyncOf(request) == SyncMode::kInterval;
  for (PlannedItem& item : items) {
    item.request = place;
    if (chunk) {
      of_class.records.push_back(ChunkRecord(*chunk, item.expire_at));
      of_class.records.back().is_unread = is_unread;
    } else {
      plan->values.push_back(std::make_unique<Rope>(commit ? EncodeCommitValue(commit->commit)
                                                           : ClaimsValueOf(*claims, item)));
      const Rope* value = plan->values.back().get();
      of_class.records.push_back(commit
                                     ? CommitRecord(*commit, item.expire_at, value, Crc32c(*value))
                                     : ClaimsRecord(*claims, item, value));
    }
    of_class.items.push_back(std::move(item));
  }
}

// Bytes: appends and syncs class by class; requests whose class fails get its error.
void Disk::AppendPlanned(PlannedWrite* plan, std::vector<WriteOutcome>* outcomes) {
  const std::uint64_t now = NowSeconds();
  for (auto& [ttl_class, of_class] : plan->classes) {
    INVARIANT(of_class.records.size() == of_class.items.size());
    LogStream* stream = StreamOf(ttl_class);
    StatusOr<std::vector<RecordLocation>> appended = std::vector<RecordLocation>();
    if (const Status writable = Writable(); !writable.ok()) {
      appended = writable;
    } else if (!of_class.records.empty()) {
      // A merge goes by the age of a segment. After a pause of days, it would forget a new removal
      // before the other replicas have it.
      const std::uint64_t since = stream->active_since();
      const bool is_overdue = ttl_class == kProgressClass && since != 0 &&
                              since + (2 * options_.segment_window_seconds) <= now;
      const Status sealed = is_overdue ? stream->Seal().status() : OkStatus();
      appended = sealed.ok() ? stream->Append(of_class.records, now) : sealed;
    }
    Status status = appended.status();
    const auto position = stream->position();
    const SegmentId segment = position ? position->segment : SegmentId(0);
    if (of_class.sync_soon) stream->WantSync();
    if (status.ok() && of_class.sync) {
      status = stream->Sync();
      ++syncs_;
    }
    if (stream->sync_failed() && Writable().ok()) HandleSyncFailure(status, segment);
    if (status.code() == StatusCode::kResourceExhausted) {
      space_.HandleNoSpace(status);
      status = space_.Explain(status);
    }
    if (status.code() == StatusCode::kUnavailable &&
        ++consecutive_write_failures_ >= kMaxWriteFailures) {
      NoteTrouble(status);
    }
    if (status.ok()) consecutive_write_failures_ = 0;
    of_class.appended = status.ok();
    INVARIANT(!of_class.appended || !of_class.sync || !stream->needs_sync());
    plan->failed = plan->failed || !status.ok();
    if (!status.ok()) FailDuplicates(status, outcomes);
    for (std::size_t i = 0; i < of_class.items.size(); ++i) {
      PlannedItem& item = of_class.items[i];
      if (!status.ok()) {
        (*outcomes)[item.request].status = status;
        continue;
      }
      item.location = (*appended)[i];
      INVARIANT(item.location.segment != plan->leaving);
      item.sequence = of_class.records[i].header.sequence;
      appended_bytes_ += item.location.record_bytes;
      log_bytes_since_flush_ += item.location.record_bytes;
      space_.NoteWritten(item.location.record_bytes);
      if (plan->leaving) space_.NoteCopied(item.location.record_bytes);
    }
  }
}

void Disk::RegisterSegments(IndexUpdate* update) {
  for (const auto& [ttl_class, stream] : streams_) {
    for (const SegmentEntry& entry : stream->TakeChanged()) update->PutSegment(entry);
  }
}

// Index: entries, digests, and how far the index now covers the logs, in one step.
Status Disk::IndexPlanned(const PlannedWrite& plan, std::span<const WriteRequest> requests) {
  std::vector<RecordLocation> removed;
  std::map<std::string, std::uint64_t> removed_chunks;  // by bucket
  IndexUpdate update = NewUpdate(IndexUpdate::Purpose::kApply);
  const std::uint64_t now = NowSeconds();
  for (const auto& [ttl_class, of_class] : plan.classes) {
    if (!of_class.appended) continue;
    for (const PlannedItem& item : of_class.items) {
      if (const auto& chunk = requests[item.request].chunk) {
        const PartitionId partition = index_.PartitionOf(chunk->place.ring_position);
        std::optional<ChunkEntry> before;  // looked up anew: what was planned may have failed
        if (item.repairs) {
          ASSIGN_OR_RETURN(before, update.FindChunk(partition, chunk->bucket, chunk->key));
        }
        // A removed chunk never gets bytes again.
        INVARIANT(!before || !before->IsRemoval() || chunk->value.size() == 0);
        update.PutChunk(partition, chunk->bucket, chunk->key,
                        {.location = item.location,
                         .value_bytes = static_cast<std::uint32_t>(chunk->value.size()),
                         .value_crc = chunk->value_crc,
                         .expire_at = item.expire_at,
                         .sequence = item.sequence},
                        before);
        if (!item.repairs || plan.leaving) continue;
        if (ttl_class != kProgressClass) reclaimer_.NoteDied(item.repaired.record_bytes);
        const bool deletes = before && !before->IsRemoval() && chunk->value.size() == 0;
        if (before && !deletes && HealthOf(*before) == Health::kDamaged) ++repaired_;
        if (before && chunk->value.size() == 0) {
          INVARIANT(of_class.sync);  // the removal is on the disk before the bytes go
          removed.push_back(before->location);
          ++removed_chunks[chunk->bucket];
        }
        damage_.EndOfRecord(item.repaired, &update);
      } else if (const auto& claims = requests[item.request].claims) {
        RETURN_IF_ERROR(IndexClaims(*claims, item, plan.failed, &update));
      } else {
        const CommitWrite& write = *requests[item.request].commit;
        const PartitionId partition = index_.PartitionOf(write.place.ring_position);
        if (plan.leaving) {
          update.MoveLines(partition, write.commit, item.location.segment, item.expire_at);
          continue;
        }
        RETURN_IF_ERROR(
            update.AddCommit(partition, write.commit, item.location.segment, item.expire_at, now)
                .status());
      }
    }
    const auto position = streams_.at(ttl_class)->position();
    if (!position) continue;
    update.PutPosition(ttl_class, *position);
    synced_ends_.Note(ttl_class, {.segment = position->segment, .bytes = position->offset});
  }
  RegisterSegments(&update);
  RETURN_IF_ERROR(index_->Apply(&update));
  if (removed.empty()) return OkStatus();
  puncher_.Punch(std::move(removed));
  const CheckedLock lock(&mutex_);
  for (const auto& [bucket, chunks] : removed_chunks) removed_chunks_[bucket] += chunks;
  return OkStatus();
}

std::vector<WriteOutcome> Disk::WriteBatch(std::span<const WriteRequest> requests,
                                           std::optional<SegmentId> leaving) {
  std::vector<WriteOutcome> outcomes(requests.size());
  if (!index_.status().ok()) {
    for (WriteOutcome& outcome : outcomes) outcome.status = index_.status();
    return outcomes;
  }
  // A batch without chunks skips the check: a refused commit would waste the stored chunks.
  const auto has_chunk = [](const WriteRequest& request) { return request.chunk.has_value(); };
  if (std::ranges::any_of(requests, has_chunk)) space_.CheckIfDue();
  PlannedWrite plan = Plan(requests, leaving, &outcomes);
  if (plan.classes.empty()) return outcomes;
  ++batches_;
  AppendPlanned(&plan, &outcomes);
  const Status indexed = IndexPlanned(plan, requests);
  if (indexed.ok()) return outcomes;
  // The bytes are there, their entries are not: after a restart they may appear, so the answer is
  // "unknown", and the same write may be sent again. No write follows before the index has been
  // opened again and has them: what is refused must not fill the log.
  if (indexed.code() != StatusCode::kDataLoss) NoteTrouble(indexed);
  if (indexed.code() == StatusCode::kResourceExhausted) space_.HandleNoSpace(indexed);
  FailDuplicates(indexed, &outcomes);
  for (const auto& [ttl_class, of_class] : plan.classes) {
    if (!of_class.appended) continue;
    for (const PlannedItem& item : of_class.items) outcomes[item.request].status = indexed;
  }
  return outcomes;
}

std::vector<WriteOutcome> Disk::Write(std::span<const WriteRequest> requests) {
  const std::unique_lock writing = LockWrites();
  std::vector<WriteOutcome> outcomes;
  if (const Status writable = Writable(); !writable.ok()) {
    // Not even "already stored" is true of what a failed disk may not have kept.
    outcomes.assign(requests.size(), WriteOutcome{.status = writable, .others = {}});
    return outcomes;
  }
  std::uint64_t generation = 0;
  {
    const SharedLock lock(index_.mutex());
    generation = index_.version().generation;
    outcomes = WriteBatch(requests);
  }
  // Only a damaged index says DATA_LOSS to a write. It is derived: make it anew and write again.
  const bool damaged = std::any_of(outcomes.begin(), outcomes.end(), [](const WriteOutcome& o) {
    return o.status.code() == StatusCode::kDataLoss;
  });
  if (!damaged || !index_.Rebuild(generation).ok()) return outcomes;
  const SharedLock lock(index_.mutex());
  return WriteBatch(requests);
}

}  // namespace carillon
