#include "collector/pipeline/outbox_log.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/process/log.h"

namespace carillon {
namespace {

// Load reads, and Trim writes again, so many chunks at a time: new ones are not held up for long.
constexpr std::size_t kLoadChunks = 2048;
// Open removes finished chunks from the parked ones when it has read at least so many marks.
constexpr std::size_t kMarksAtOnce = 100'000;

ParkedChunk ParkedOf(OutboxId id, const SpoolPlace& place, const OutboxChunk& chunk) {
  return {
      .id = id.value(), .place = place, .epoch = chunk.info.key.epoch, .created = chunk.created};
}

void LogLostChunk(const Status& status) {
  LogWarning("outbox: a chunk is lost because its record in the spool is damaged: {}",
             ToString(status));
}

Status DecodeStatusOf(const StatusOr<SharedBytes>& record) {
  return record.ok() ? DecodeOutboxRecord(record->view()).status() : record.status();
}

}  // namespace

StatusOr<std::unique_ptr<OutboxLog>> OutboxLog::Open(SpoolLogOptions options,
                                                     std::uint64_t first_request,
                                                     OutboxRecovery* recovery,
                                                     WindowLimits limits) {
  std::unique_ptr<OutboxLog> outbox(new OutboxLog(options.clock, limits));
  ASSIGN_OR_RETURN(outbox->log_, SpoolLog::Open(std::move(options), [&](SpoolItem item) {
                     return outbox->HandleItem(std::move(item), first_request, recovery);
                   }));
  outbox->CountSegments(recovery);
  LoadedChunks loaded = outbox->Load();  // the next Load repeats a failed read
  outbox->damaged_ += loaded.lost.size();
  recovery->waiting = std::move(loaded.chunks);
  return outbox;
}

// A record with right checksums that makes no sense is damage, and no reason not to start.
Status OutboxLog::HandleItem(SpoolItem item, std::uint64_t first_request,
                             OutboxRecovery* recovery) {
  Status status;
  if (item.kind == SpoolKind::kChunk) {
    status = HandleChunk(std::move(item), first_request, recovery);
  } else if (item.kind == SpoolKind::kDone) {
    const auto numbers = DecodeDone(item.value);
    status = numbers.status();
    if (numbers.ok()) HandleDone(*numbers, item.place.number);
  } else if (item.kind == SpoolKind::kDropped) {
    status = HandleDropped(item, first_request, recovery);
  } else {
    status =
        DataLoss("the spool's outbox has a record of unknown type {}", static_cast<int>(item.kind));
  }
  if (status.code() != StatusCode::kDataLoss) return status;
  LogWarning("outbox: {}", ToString(status));
  ++damaged_;
  return OkStatus();
}

Status OutboxLog::HandleChunk(SpoolItem item, std::uint64_t first_request,
                              OutboxRecovery* recovery) {
  ASSIGN_OR_RETURN(const OutboxRecord record, DecodeOutboxRecord(item.value));
  ASSIGN_OR_RETURN(const auto covered, DecodeCovered(record.covered));
  NoteCovered(covered, first_request, &last_requests_[item.place.location.segment], recovery);
  const OutboxChunk& chunk = record.chunk;
  recovery->buckets.insert(chunk.bucket);
  last_chunk_ = item.place.number;
  if (chunk.replaces != 0) HandleDone({chunk.replaces}, item.place.number);
  window_.Park({.tenant = chunk.tenant, .bucket = chunk.bucket},
               ParkedOf(OutboxId(item.place.number), item.place, chunk));
  ++waiting_;
  return OkStatus();
}

Status OutboxLog::HandleDropped(const SpoolItem& item, std::uint64_t first_request,
                                OutboxRecovery* recovery) {
  ASSIGN_OR_RETURN(const auto dropped, DecodeDropped(item.value));
  NoteCovered(dropped, first_request, &last_requests_[item.place.location.segment], recovery);
  for (const CoveredEvent& event : dropped) {
    if (event.request >= first_request) recovery->dropped.push_back(event);
  }
  return OkStatus();
}

void OutboxLog::NoteCovered(const std::vector<CoveredEvent>& covered, std::uint64_t first_request,
                            std::uint64_t* last_request, OutboxRecovery* recovery) {
  for (const CoveredEvent& event : covered) {
    *last_request = std::max(*last_request, event.request);
    if (event.request >= first_request) recovery->covered.push_back(event);
  }
  recovery->next_request = std::max(recovery->next_request, *last_request + 1);
}

// Only of records before it: a number after a damaged one could be another's.
void OutboxLog::HandleDone(const std::vector<std::uint64_t>& numbers, std::uint64_t before) {
  for (const std::uint64_t number : numbers) {
    if (number < before) finished_.push_back(number);
  }
  if (finished_.size() >= std::max(kMarksAtOnce, waiting_ / 4)) RemoveFinished();
}

void OutboxLog::RemoveFinished() {
  std::sort(finished_.begin(), finished_.end());
  window_.RemoveIf([this](const OutboxWindow::Lane&, const ParkedChunk& chunk) {
    if (!std::binary_search(finished_.begin(), finished_.end(), chunk.place.number)) return false;
    --waiting_;
    return true;
  });
  finished_.clear();
}

void OutboxLog::CountSegments(OutboxRecovery* recovery) {
  for (const SpoolSegment& segment : log_->segments()) {
    usage_.push_back(
        {.first_number = segment.first_number, .last_request = last_requests_[segment.id]});
  }
  last_requests_.clear();
  RemoveFinished();
  finished_.shrink_to_fit();
  waiting_ = 0;
  window_.RemoveIf([this](const OutboxWindow::Lane& lane, const ParkedChunk& chunk) {
    CountWaiting(lane.tenant, chunk.place);
    return false;
  });
  auto& covered = recovery->covered;
  std::sort(covered.begin(), covered.end());
  covered.erase(std::unique(covered.begin(), covered.end()), covered.end());
  std::sort(recovery->dropped.begin(), recovery->dropped.end());
}

OutboxLog::Usage* OutboxLog::UsageOf(std::uint64_t number) {
  auto usage = std::upper_bound(
      usage_.begin(), usage_.end(), number,
      [](std::uint64_t wanted, const Usage& segment) { return wanted < segment.first_number; });
  CHECK(usage != usage_.begin());
  return &*std::prev(usage);
}

// This and CountGone need mutex_ held, except in Open.
void OutboxLog::CountWaiting(const std::string& tenant, const SpoolPlace& place) {
  ++UsageOf(place.number)->waiting;
  waiting_bytes_ += place.location.record_bytes;
  ++waiting_;
  SpoolUse& held = tenants_[tenant];
  held.bytes += place.location.record_bytes;
  ++held.chunks;
}

void OutboxLog::CountGone(const std::string& tenant, const SpoolPlace& place) {
  --UsageOf(place.number)->waiting;
  waiting_bytes_ -= place.location.record_bytes;
  --waiting_;
  SpoolUse& held = tenants_.at(tenant);
  held.bytes -= place.location.record_bytes;
  if (--held.chunks == 0) tenants_.erase(tenant);
}

// The marks that wait, then `records`; returns the places of the latter.
StatusOr<std::vector<SpoolPlace>> OutboxLog::Write(std::vector<SpoolAppend> records) {
  const std::size_t marks = done_.empty() ? 0 : 1;
  if (marks > 0) {
    records.insert(records.begin(), {SpoolKind::kDone, Rope(EncodeDone(done_))});
  }
  ASSIGN_OR_RETURN(std::vector<SpoolPlace> places, log_->Append(records));
  done_.clear();
  if (!records.empty() && records.back().kind != SpoolKind::kDone) {
    last_with_events_ = places.back().number;
  }
  const auto& segments = log_->segments();
  while (usage_.size() < segments.size()) {
    usage_.push_back({.first_number = segments[usage_.size()].first_number});
  }
  places.erase(places.begin(), places.begin() + static_cast<std::ptrdiff_t>(marks));
  return places;
}

StatusOr<std::vector<WaitingChunk>> OutboxLog::Append(std::span<const NewChunk> chunks,
                                                      const std::vector<CoveredEvent>& dropped) {
  std::vector<SpoolAppend> records;
  for (auto at = dropped.begin(); at != dropped.end();) {
    const auto limit = at + std::min<std::ptrdiff_t>(dropped.end() - at, kMaxCoveredEvents);
    records.push_back({SpoolKind::kDropped, Rope(EncodeDropped({at, limit}))});
    at = limit;
  }
  const std::size_t drops = records.size();
  for (const NewChunk& chunk : chunks) {
    Rope value(EncodeOutboxHead(chunk.chunk, EncodeCovered(chunk.covered)));
    value.Append(chunk.value);
    records.push_back({SpoolKind::kChunk, std::move(value)});
  }
  ASSIGN_OR_RETURN(const std::vector<SpoolPlace> places, Write(std::move(records)));
  std::vector<WaitingChunk> waiting;
  const std::uint64_t now = WallSeconds(clock_->WallNow());
  const std::lock_guard lock(mutex_);
  for (std::size_t i = 0; i < drops; ++i) {
    Usage* usage = UsageOf(places[i].number);
    usage->last_request = std::max(usage->last_request, dropped.back().request);
  }
  for (std::size_t i = 0; i < chunks.size(); ++i) {
    const SpoolPlace& place = places[drops + i];
    Usage* usage = UsageOf(place.number);
    CountWaiting(chunks[i].chunk.tenant, place);
    if (!chunks[i].covered.empty()) {
      usage->last_request = std::max(usage->last_request, chunks[i].covered.back().request);
    }
    const OutboxId id(place.number);
    last_chunk_ = place.number;
    const OutboxChunk& chunk = chunks[i].chunk;
    const auto seat = window_.Admit({.tenant = chunk.tenant, .bucket = chunk.bucket},
                                    ParkedOf(id, place, chunk), now);
    waiting.push_back(
        {.id = id, .chunk = seat ? std::make_shared<const OutboxChunk>(chunk) : nullptr});
    if (seat) slots_[id] = {.place = place, .chunk = waiting.back().chunk, .seat = *seat};
  }
  return waiting;
}

LoadedChunks OutboxLog::Load() {
  LoadedChunks loaded;
  const std::uint64_t now = WallSeconds(clock_->WallNow());
  std::uint64_t bytes = 0;
  while (loaded.failure.ok() && !loaded.more) {
    std::unique_lock lock(mutex_);
    if (waiting_ == slots_.size()) break;
    const std::optional<OutboxWindow::Seated> seated = window_.SeatNext(now);
    if (!seated) break;
    reading_ = seated->chunks;
    reading_bucket_ = seated->seat.lane().bucket;
    lock.unlock();
    loaded.failure = LoadSeated(*seated, &loaded);
    for (const ParkedChunk& chunk : seated->chunks) bytes += chunk.place.location.record_bytes;
    loaded.more =
        loaded.failure.ok() && (bytes >= kLoadBytes || loaded.chunks.size() >= kLoadChunks);
  }
  loaded.lost = std::exchange(lost_, {});
  return loaded;
}

// Requires: reading_ has the chunks. Those that the disk fails to read are parked again.
Status OutboxLog::LoadSeated(const OutboxWindow::Seated& seated, LoadedChunks* loaded) {
  const auto read = [this](const ParkedChunk& parked) -> StatusOr<OutboxChunk> {
    ASSIGN_OR_RETURN(const SharedBytes bytes, log_->Read(parked.place.location));
    ASSIGN_OR_RETURN(OutboxRecord record, DecodeOutboxRecord(bytes.view()));
    return std::move(record.chunk);
  };
  Status failure;
  for (const ParkedChunk& parked : seated.chunks) {
    const OutboxId id(parked.id);
    StatusOr<OutboxChunk> chunk = read(parked);
    const std::lock_guard lock(mutex_);
    if (chunk.ok()) {
      const auto shared = std::make_shared<const OutboxChunk>(*std::move(chunk));
      slots_[id] = {.place = parked.place, .chunk = shared, .seat = seated.seat};
      loaded->chunks.push_back(
          {.id = id, .chunk = shared, .postponed = seated.seat.lane().postponed});
      continue;
    }
    if (chunk.status().code() == StatusCode::kDataLoss) {
      LogLostChunk(chunk.status());
      CountGone(seated.seat.lane().tenant, parked.place);
      done_.push_back(parked.place.number);
      lost_.push_back(id);
    } else {
      failure = chunk.status();
      window_.Park(seated.seat.lane(), parked);
    }
    window_.Release(seated.seat);
  }
  const std::lock_guard lock(mutex_);
  reading_.clear();
  return failure;
}

// With mutex_ held.
void OutboxLog::Park(Slots::iterator slot, bool postponed) {
  OutboxWindow::Lane lane = slot->second.seat.lane();
  lane.postponed = lane.postponed || postponed;
  window_.Park(lane, ParkedOf(slot->first, slot->second.place, *slot->second.chunk));
  window_.Release(slot->second.seat);
  slots_.erase(slot);
}

void OutboxLog::Postpone(OutboxId id) {
  const std::lock_guard lock(mutex_);
  if (const auto slot = slots_.find(id); slot != slots_.end()) Park(slot, /*postponed=*/true);
}

void OutboxLog::HandleCommitted(OutboxId id) {
  const std::lock_guard lock(mutex_);
  if (const auto slot = slots_.find(id); slot != slots_.end()) slot->second.committed = true;
}

void OutboxLog::Done(OutboxId id) {
  const std::lock_guard lock(mutex_);
  const auto slot = slots_.find(id);
  if (slot == slots_.end()) return;
  CountGone(slot->second.chunk->tenant, slot->second.place);
  done_.push_back(slot->second.place.number);
  window_.Release(slot->second.seat);
  slots_.erase(slot);
  wholes_.erase(id);
}

// With mutex_ held.
OutboxId OutboxLog::WholeOf(OutboxId id) const {
  const auto found = wholes_.find(id);
  return found == wholes_.end() ? id : found->second;
}

// The old record stays for the events that it covers. If a crash leaves only some of the parts, it
// also still waits, and yields the same parts again.
StatusOr<std::vector<WaitingChunk>> OutboxLog::Replace(OutboxId id, std::span<NewChunk> parts) {
  parts.back().chunk.replaces = slots_.at(id).place.number;
  ASSIGN_OR_RETURN(std::vector<WaitingChunk> waiting, Append(parts));
  {
    const std::lock_guard lock(mutex_);
    for (const WaitingChunk& part : waiting) wholes_[part.id] = WholeOf(id);
  }
  Done(id);
  return waiting;
}

StatusOr<std::uint64_t> OutboxLog::NumberOf(OutboxId id) const {
  const std::lock_guard lock(mutex_);
  const auto slot = slots_.find(id);
  if (slot == slots_.end())
    return NotFound("chunk {} is not among the unsent chunks in the outbox", id);
  return slot->second.chunk->info.key.number;
}

StatusOr<WaitingChunk> OutboxLog::Renumber(OutboxId id, std::uint64_t number) {
  RETURN_IF_ERROR(Rewrite(std::span(&id, 1), number));
  return WaitingChunk{.id = id, .chunk = slots_.at(id).chunk};
}

// One record instead of another, at once: whoever reads it knows that the old one is done.
Status OutboxLog::Rewrite(std::span<const OutboxId> ids, std::optional<std::uint64_t> number) {
  std::vector<OutboxChunk> chunks;
  std::vector<SpoolAppend> records;
  for (const OutboxId id : ids) {
    ASSIGN_OR_RETURN(const SharedBytes bytes, Read(id));
    ASSIGN_OR_RETURN(const OutboxRecord record, DecodeOutboxRecord(bytes.view()));
    OutboxChunk& chunk = chunks.emplace_back(record.chunk);
    chunk.replaces = slots_.at(id).place.number;
    if (number) chunk.info.key.number = *number;
    Rope value(EncodeOutboxHead(chunk, record.covered));
    value.Append(bytes.Slice(bytes.size() - record.value.size(), record.value.size()));
    records.push_back({SpoolKind::kChunk, std::move(value)});
  }
  ASSIGN_OR_RETURN(const std::vector<SpoolPlace> places, Write(std::move(records)));

  const std::lock_guard lock(mutex_);
  for (std::size_t i = 0; i < ids.size(); ++i) {
    Slot& slot = slots_.at(ids[i]);
    Usage* after = UsageOf(places[i].number);
    after->last_request = std::max(after->last_request, UsageOf(slot.place.number)->last_request);
    CountWaiting(slot.chunk->tenant, places[i]);
    CountGone(slot.chunk->tenant, slot.place);
    slot.place = places[i];
    slot.chunk = std::make_shared<const OutboxChunk>(std::move(chunks[i]));
  }
  return OkStatus();
}

Status OutboxLog::Flush() {
  if (!done_.empty()) RETURN_IF_ERROR(Write({}).status());
  return log_->Mark();
}

// The new segment gets a record at once: a start takes an outbox without any for an emptied one.
Status OutboxLog::EndOnlySegment() {
  if (usage_.size() != 1 || usage_.front().first_number > last_with_events_) return OkStatus();
  RETURN_IF_ERROR(log_->Seal());
  return Write({{SpoolKind::kDone, Rope(EncodeDone({}))}}).status();
}

Status OutboxLog::Trim(std::uint64_t first_request, bool all, std::uint64_t free_bytes) {
  needs_trim_ = false;
  if (all) {
    RETURN_IF_ERROR(Flush());
    RETURN_IF_ERROR(log_->Seal());
  }
  std::size_t count = 0;
  while (count < usage_.size() && usage_[count].waiting == 0 &&
         usage_[count].last_request < first_request &&
         !log_->IsActive(log_->segments()[count].id)) {
    ++count;
  }
  const Status status = log_->RemoveOldest(count);
  while (usage_.size() > log_->segments().size()) usage_.pop_front();
  RETURN_IF_ERROR(status);
  return RewriteOldest(free_bytes);
}

std::optional<std::uint64_t> OutboxLog::HoldingRequest() const {
  if (usage_.size() < 2 || usage_.front().waiting > 0) return std::nullopt;
  return usage_.front().last_request;
}

// The finished chunks may all be behind the waiting ones. Then no space is freed until all waiting
// chunks are written again, so in a nearly full spool the steps follow each other without a pause.
Status OutboxLog::RewriteOldest(std::uint64_t free_bytes) {
  if (usage_.size() < 3 || usage_.front().waiting == 0) return OkStatus();
  const std::uint64_t finished = log_->bytes() - std::min(log_->bytes(), waiting_bytes_);
  const std::uint64_t usual = 2 * log_->segment_bytes();
  const bool lacks_space = finished > std::max(free_bytes, usual);
  if (!lacks_space && finished <= (kSpareFactor - 1) * waiting_bytes_ + usual) return OkStatus();
  const std::uint64_t last = log_->segments().front().last_number;
  RETURN_IF_ERROR(RewriteLoaded(last));
  RETURN_IF_ERROR(RewriteParked(last));
  needs_trim_ = lacks_space;
  return OkStatus();
}

Status OutboxLog::RewriteLoaded(std::uint64_t last_number) {
  std::vector<OutboxId> ids;
  std::uint64_t bytes = 0;
  for (const auto& [id, slot] : slots_) {
    if (ids.size() == kLoadChunks || bytes >= kLoadBytes) break;
    if (slot.place.number > last_number) continue;
    ids.push_back(id);
    bytes += slot.place.location.record_bytes;
  }
  Status status = ids.empty() ? OkStatus() : Rewrite(ids, std::nullopt);
  if (status.code() != StatusCode::kDataLoss) return status;
  // The next Trim writes the chunks that are not damaged.
  for (const OutboxId id : ids) {
    const Status read = DecodeStatusOf(Read(id));
    if (read.code() != StatusCode::kDataLoss) continue;
    LogLostChunk(read);
    ++damaged_;
    Done(id);
  }
  return OkStatus();
}

// Loads the old chunks of one block for as long as it takes to write them again.
Status OutboxLog::RewriteParked(std::uint64_t last_number) {
  std::unique_lock lock(mutex_);
  const std::optional<OutboxWindow::Seated> seated = window_.SeatBlockUpTo(last_number);
  if (!seated) return OkStatus();
  reading_ = seated->chunks;
  reading_bucket_ = seated->seat.lane().bucket;
  lock.unlock();
  LoadedChunks loaded;
  Status status = LoadSeated(*seated, &loaded);
  std::vector<OutboxId> ids;
  ids.reserve(loaded.chunks.size());
  for (const WaitingChunk& chunk : loaded.chunks) ids.push_back(chunk.id);
  if (!ids.empty()) status.Update(Rewrite(ids, std::nullopt));
  lock.lock();
  for (const OutboxId id : ids) Park(slots_.find(id), /*postponed=*/false);
  return status;
}

StatusOr<SharedBytes> OutboxLog::Read(OutboxId id) const {
  RecordLocation location;
  {
    const std::lock_guard lock(mutex_);
    const auto slot = slots_.find(id);
    if (slot == slots_.end())
      return NotFound("chunk {} is not among the unsent chunks in the outbox", id);
    location = slot->second.place.location;
  }
  return log_->Read(location);
}

StatusOr<SharedBytes> OutboxLog::ReadValue(OutboxId id) const {
  ASSIGN_OR_RETURN(const SharedBytes bytes, Read(id));
  ASSIGN_OR_RETURN(const OutboxRecord record, DecodeOutboxRecord(bytes.view()));
  return bytes.Slice(bytes.size() - record.value.size(), record.value.size());
}

std::uint64_t OutboxLog::last_number() const {
  return log_->segments().empty() ? 0 : log_->segments().back().last_number;
}

std::map<std::string, Epoch> OutboxLog::FirstWaiting(
    const std::function<After(const std::string&)>& after) const {
  std::map<std::string, Epoch> firsts;
  const auto add = [&](const std::string& bucket, Epoch second) {
    Epoch& first = firsts.try_emplace(bucket, second).first->second;
    first = std::min(first, second);
  };
  const std::lock_guard lock(mutex_);
  for (const auto& [id, slot] : slots_) {
    const Epoch second = slot.chunk->info.key.epoch;
    const After wanted = after(slot.chunk->bucket);
    if (!slot.committed && second > wanted.epoch && WholeOf(id) <= wanted.last) {
      add(slot.chunk->bucket, second);
    }
  }
  for (const ParkedChunk& chunk : reading_) {
    if (chunk.epoch > after(reading_bucket_).epoch) add(reading_bucket_, chunk.epoch);
  }
  window_.ForEachLane([&](const OutboxWindow::Lane& lane, const ParkedChunks& parked) {
    std::optional<Epoch> first;
    parked.FindFirstSecond(Epoch(after(lane.bucket).epoch.value() + 1), &first);
    if (first) add(lane.bucket, *first);
  });
  return firsts;
}

SpoolUse OutboxLog::WaitingOf(std::string_view tenant) const {
  const std::lock_guard lock(mutex_);
  const auto held = tenants_.find(tenant);
  return held == tenants_.end() ? SpoolUse() : held->second;
}

std::size_t OutboxLog::CountCreatedUpTo(std::uint64_t created) const {
  const std::lock_guard lock(mutex_);
  const auto others = std::ranges::count_if(slots_, [created](const auto& one) {
    return one.second.committed || one.second.chunk->created > created;
  });
  const std::size_t all = waiting_;
  return all - std::min(all, static_cast<std::size_t>(others));
}

std::optional<std::uint64_t> OutboxLog::OldestCreated() const {
  std::optional<std::uint64_t> oldest;
  const std::lock_guard lock(mutex_);
  for (const auto& [id, slot] : slots_) {
    if (!slot.committed) KeepLeast(slot.chunk->created, &oldest);
  }
  for (const ParkedChunk& chunk : reading_) KeepLeast(chunk.created, &oldest);
  window_.ForEachLane([&](const OutboxWindow::Lane&, const ParkedChunks& parked) {
    parked.FindOldestCreated(&oldest);
  });
  return oldest;
}

}  // namespace carillon
