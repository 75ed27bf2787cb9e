#include "collector/archive/archive_log.h"

#include <algorithm>
#include <utility>

#include "base/process/log.h"
#include "collector/pipeline/spool_format.h"

namespace carillon {

StatusOr<std::unique_ptr<ArchiveLog>> ArchiveLog::Open(SpoolLogOptions options,
                                                       std::optional<std::uint64_t> spare_bytes,
                                                       std::size_t max_loaded) {
  std::unique_ptr<ArchiveLog> archive(new ArchiveLog(spare_bytes, max_loaded));
  ASSIGN_OR_RETURN(archive->log_, SpoolLog::Open(std::move(options), [&](SpoolItem item) {
                     return archive->Recover(std::move(item));
                   }));
  return archive;
}

Status ArchiveLog::Recover(SpoolItem item) {
  const StatusOr<OutboxRecord> record = DecodeOutboxRecord(item.value);
  if (record.status().code() == StatusCode::kUnimplemented) return record.status();
  if (!record.ok()) {
    LogWarning("archive: a chunk is lost because its record in the spool is damaged: {}",
               ToString(record.status()));
    return OkStatus();
  }
  Add(item.place.number, {.bucket = record->chunk.bucket,
                          .info = record->chunk.info,
                          .created = record->chunk.created,
                          .location = item.place.location});
  return OkStatus();
}

ParkedChunk ArchiveLog::Parked(std::uint64_t number, const Slot& slot) {
  return {.id = number,
          .place = {.number = number, .location = slot.location},
          .epoch = slot.info.key.epoch,
          .created = slot.created};
}

// With mutex_ held, or while the log is opened.
void ArchiveLog::Add(std::uint64_t number, Slot slot) {
  if (slots_.size() >= max_loaded_) return parked_[slot.bucket].Push(Parked(number, slot));
  slots_[number] = std::move(slot);
}

Status ArchiveLog::Keep(std::span<const SharedBytes> records) {
  const std::lock_guard writing(writing_);
  std::vector<SpoolAppend> appends;
  std::vector<Slot> slots;
  std::size_t held = 0;
  {
    const std::lock_guard lock(mutex_);
    held = slots_.size();
    for (const auto& [bucket, chunks] : parked_) held += chunks.size();
    for (const auto& [bucket, chunks] : done_) held += chunks.size();
  }
  std::uint64_t more = 0;
  std::uint64_t left_out = 0;
  for (const SharedBytes& bytes : records) {
    ASSIGN_OR_RETURN(OutboxRecord record, DecodeOutboxRecord(bytes.view()));
    OutboxChunk& chunk = record.chunk;
    const bool is_full = IsFull(more + bytes.size());
    left_out += is_full ? 1 : 0;
    if (held + slots.size() >= kMaxChunks) {
      if (spare_bytes_) continue;
      return ResourceExhausted("archive: {} chunks are not archived yet", held);
    }
    if (is_full) chunk.info.value_bytes = 0;
    Rope value = is_full ? Rope(EncodeOutboxHead(chunk, {})) : Rope(bytes);
    more += value.size();
    appends.push_back({SpoolKind::kArchived, std::move(value)});
    slots.push_back({.bucket = chunk.bucket, .info = chunk.info, .created = chunk.created});
  }
  if (appends.empty()) {
    left_out_ += left_out;
    return OkStatus();
  }
  const StatusOr<std::vector<SpoolPlace>> places = log_->Append(appends);
  broken_ = log_->broken();
  RETURN_IF_ERROR(places.status());
  left_out_ += left_out;
  const std::lock_guard lock(mutex_);
  for (std::size_t i = 0; i < slots.size(); ++i) {
    slots[i].location = (*places)[i].location;
    Add((*places)[i].number, std::move(slots[i]));
  }
  return OkStatus();
}

std::optional<Epoch> ArchiveLog::FirstWaiting(Epoch from) const {
  std::optional<Epoch> first;
  const std::lock_guard lock(mutex_);
  for (const auto& [number, slot] : slots_) {
    if (slot.info.key.epoch >= from) KeepLeast(slot.info.key.epoch, &first);
  }
  for (const auto& [bucket, chunks] : parked_) chunks.FindFirstSecond(from, &first);
  return first;
}

// After an error the chunk is parked again.
Status ArchiveLog::LoadParked(const std::string& bucket, const ParkedChunk& chunk) {
  const StatusOr<SharedBytes> bytes = log_->Read(chunk.place.location);
  const StatusOr<OutboxRecord> record =
      bytes.ok() ? DecodeOutboxRecord(bytes->view()) : bytes.status();
  const std::lock_guard lock(mutex_);
  if (record.ok()) {
    slots_[chunk.id] = {.bucket = bucket,
                        .info = record->chunk.info,
                        .created = chunk.created,
                        .location = chunk.place.location};
    return OkStatus();
  }
  if (record.status().code() != StatusCode::kDataLoss) {
    parked_[bucket].Push(chunk);
    return record.status();
  }
  LogWarning("archive: a chunk is lost because its record in the spool is damaged: {}",
             ToString(record.status()));
  done_[bucket].Push(chunk);
  return OkStatus();
}

StatusOr<std::vector<ArchivedChunk>> ArchiveLog::Load(const EpochRange& range) {
  std::map<std::string, ParkedChunks::Chunks> taken;
  std::unique_lock lock(mutex_);
  for (auto& [bucket, chunks] : parked_) taken[bucket] = chunks.TakeSeconds(range);
  std::erase_if(parked_, [](const auto& one) { return one.second.empty(); });
  lock.unlock();
  Status status;
  for (const auto& [bucket, chunks] : taken) {
    for (const ParkedChunk& chunk : chunks) status.Update(LoadParked(bucket, chunk));
  }
  RETURN_IF_ERROR(status);
  std::vector<ArchivedChunk> waiting;
  lock.lock();
  for (const auto& [number, slot] : slots_) {
    if (slot.info.key.epoch < range.first || slot.info.key.epoch >= range.limit) continue;
    waiting.push_back({.number = number, .bucket = slot.bucket, .info = slot.info});
  }
  return waiting;
}

StatusOr<SharedBytes> ArchiveLog::ReadValue(std::uint64_t number) const {
  RecordLocation location;
  {
    const std::lock_guard lock(mutex_);
    const auto slot = slots_.find(number);
    if (slot == slots_.end())
      return NotFound("archive: no record {} in the log of chunks that wait to be archived",
                      number);
    location = slot->second.location;
  }
  ASSIGN_OR_RETURN(const SharedBytes bytes, log_->Read(location));
  ASSIGN_OR_RETURN(const OutboxRecord record, DecodeOutboxRecord(bytes.view()));
  if (record.value.empty())
    return DataLoss("the chunk's events were dropped because the spool was full");
  return bytes.Slice(bytes.size() - record.value.size(), record.value.size());
}

void ArchiveLog::Done(std::span<const std::uint64_t> numbers) {
  const std::lock_guard lock(mutex_);
  for (const std::uint64_t number : numbers) {
    const auto slot = slots_.extract(number);
    if (!slot.empty()) done_[slot.mapped().bucket].Push(Parked(number, slot.mapped()));
  }
}

Status ArchiveLog::Trim() {
  const std::lock_guard writing(writing_);
  std::uint64_t first_waiting = log_->next_number();
  {
    const std::lock_guard lock(mutex_);
    std::optional<std::uint64_t> waiting;
    std::optional<std::uint64_t> done;
    if (!slots_.empty()) waiting = slots_.begin()->first;
    for (const auto& [bucket, chunks] : parked_) chunks.FindFirstNumber(&waiting);
    for (const auto& [bucket, chunks] : done_) chunks.FindFirstNumber(&done);
    if (waiting && (!done || *waiting < *done)) return OkStatus();
    first_waiting = waiting.value_or(first_waiting);
  }
  RETURN_IF_ERROR(log_->Seal());
  const auto& segments = log_->segments();
  const auto is_over = [&](const SpoolSegment& one) { return one.last_number < first_waiting; };
  const auto end = std::find_if_not(segments.begin(), segments.end(), is_over);
  const auto count = static_cast<std::size_t>(end - segments.begin());
  if (count == 0) return OkStatus();
  const std::uint64_t last = segments[count - 1].last_number;
  RETURN_IF_ERROR(log_->RemoveOldest(count));
  const std::lock_guard lock(mutex_);
  for (auto& [bucket, chunks] : done_) {
    chunks.RemoveIf([last](const ParkedChunk& chunk) { return chunk.place.number <= last; });
  }
  std::erase_if(done_, [](const auto& one) { return one.second.empty(); });
  return OkStatus();
}

bool ArchiveLog::Holds(const std::string& bucket, const EpochRange& range) const {
  const std::lock_guard lock(mutex_);
  std::optional<Epoch> first;
  for (const ParkedByBucket* all : {&parked_, &done_}) {
    const auto found = all->find(bucket);
    if (found != all->end()) found->second.FindFirstSecond(range.first, &first);
  }
  if (first && *first < range.limit) return true;
  return std::any_of(slots_.begin(), slots_.end(), [&](const auto& one) {
    const Slot& slot = one.second;
    return slot.bucket == bucket && slot.info.key.epoch >= range.first &&
           slot.info.key.epoch < range.limit;
  });
}

std::optional<std::uint64_t> ArchiveLog::oldest() const {
  std::optional<std::uint64_t> oldest;
  const std::lock_guard lock(mutex_);
  for (const auto& [number, slot] : slots_) KeepLeast(slot.created, &oldest);
  for (const auto& [bucket, chunks] : parked_) chunks.FindOldestCreated(&oldest);
  return oldest;
}

}  // namespace carillon
