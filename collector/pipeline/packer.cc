#include "collector/pipeline/packer.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/check.h"
#include "base/process/log.h"
#include "base/time/backoff.h"

namespace carillon {
namespace {

// Requests that go through the batcher between two writes of the outbox.
constexpr std::size_t kRoundBytes = std::size_t{4} << 20;
// Each event of a round may become a chunk, which takes about 1 KB until it is written.
constexpr std::size_t kRoundEvents = 25'000;
// Of recovered requests that wait for verdicts, when another group is read.
constexpr std::size_t kRecoveringBytes = std::size_t{16} << 20;
constexpr Duration kUpkeepEvery = std::chrono::seconds(1);
// Segments end so often although they are not full, so that delivered events leave the disk.
constexpr Duration kEndSegmentsEvery = std::chrono::seconds(30);
// A chunk that was full before its second ended is committed with the rest of the second.
constexpr Duration kCommitWithRest = std::chrono::milliseconds(100);

std::int64_t WallMicros(WallTime time) {
  return std::chrono::floor<std::chrono::microseconds>(time.time_since_epoch()).count();
}

}  // namespace

Packer::Packer(PackerOptions options, PackerParts parts, IntakeRecovery recovery, Packed packed)
    : options_(std::move(options)),
      parts_(parts),
      recovery_(std::move(recovery)),
      packed_(std::move(packed)),
      chunk_batcher_(options_.batcher),
      request_batcher_(&chunk_batcher_),
      encoder_(options_.encoder),
      writer_(parts_.outbox, parts_.numbers, options_.clock) {}

Packer::~Packer() {
  Stop();
}

void Packer::Start() {
  thread_ = std::thread([this] { Loop(); });
}

void Packer::Stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_one();
  if (thread_.joinable()) thread_.join();
  RefuseReady(Unavailable("the collector is stopping"));
}

void Packer::RefuseReady(const Status& status) {
  std::vector<ReadyChunk> ready;
  {
    const std::lock_guard lock(mutex_);
    ready.swap(ready_);
  }
  for (const ReadyChunk& one : ready) RefuseOne(one, status);
}

void Packer::RefuseOne(const ReadyChunk& one, const Status& status) {
  if (one.stored_by) parts_.watch->Unreserve(1);
  if (one.copied_by) parts_.copier->Unreserve();
  one.done(status);
}

void Packer::AddReady(ReadyChunk ready) {
  Status refused;
  {
    const std::lock_guard lock(mutex_);
    refused = stopping_ ? Unavailable("the collector is stopping") : failure_;
    if (refused.ok()) ready_.push_back(std::move(ready));
  }
  if (!refused.ok()) return RefuseOne(ready, refused);
  wake_.notify_one();
}

void Packer::Add(std::vector<KeptRequest> requests) {
  const std::lock_guard lock(mutex_);
  for (KeptRequest& request : requests) {
    if (request.recovered) recovering_bytes_ -= request.value.size();
    requests_.push_back(std::move(request));
  }
  wake_.notify_one();
}

void Packer::Handle(SenderRequests requests) {
  const auto append = [](auto* to, auto& from) {
    to->insert(to->end(), std::make_move_iterator(from.begin()),
               std::make_move_iterator(from.end()));
  };
  const std::lock_guard lock(mutex_);
  append(&sender_.done, requests.done);
  append(&sender_.burials, requests.burials);
  append(&sender_.renumberings, requests.renumberings);
  append(&sender_.postponed, requests.postponed);
  append(&sender_.halvings, requests.halvings);
  wake_.notify_one();
}

Status Packer::failure() const {
  if (!failed_.load(std::memory_order_acquire)) return OkStatus();  // asked for every request
  const std::lock_guard lock(mutex_);
  return failure_;
}

Status Packer::Drain(Duration grace) {
  parts_.sender->Hurry();
  std::unique_lock lock(mutex_);
  closing_ = true;
  wake_.notify_one();
  const bool done = idle_.wait_for(lock, grace, [this] {
    const bool packed = recovered_ && !busy_ && !unwritten_ && requests_.empty() &&
                        ready_.empty() && sender_.empty();
    return !failure_.ok() || (packed && parts_.outbox->waiting() == 0);
  });
  if (!failure_.ok()) return failure_;
  if (done) return OkStatus();
  return DeadlineExceeded("{} chunks are not committed yet: they stay in the spool",
                          parts_.outbox->waiting());
}

void Packer::TrimAll() {
  std::unique_lock lock(mutex_);
  trim_all_ = true;
  wake_.notify_one();
  idle_.wait(lock, [this] { return !trim_all_ || !failure_.ok(); });
}

BatchTime Packer::Time() const {
  return {.now = options_.clock->Now(), .wall_us = WallMicros(options_.clock->WallNow())};
}

void Packer::Fail(const Status& status) {
  LogError("outbox: stopped: chunks cannot be written to the spool: {}", ToString(status));
  {
    const std::lock_guard lock(mutex_);
    if (failure_.ok()) failure_ = Unavailable("outbox: {}", Message(status));
    failed_.store(true, std::memory_order_release);
  }
  RefuseReady(Unavailable("outbox: {}", Message(status)));
  parts_.watch->FailAll(Unavailable("outbox: {}", Message(status)));
}

void Packer::Loop() {
  RecoverIntake();
  while (RunRound(WaitFor())) {
  }
  idle_.notify_all();
}

// False: it stops.
bool Packer::RunRound(Duration wait) {
  std::optional<Round> round = WaitForRound(wait);
  if (!round) return false;
  Run(std::move(*round));
  return true;
}

// With mutex_ held. Requests are left waiting while the outbox cannot be written.
bool Packer::HasWork() const {
  const bool held = writer_.has_chunks();
  const bool retry = held && writer_.retry_at() <= options_.clock->Now();
  return stopping_ || trim_all_ || retry || loads_more_ || !sender_.empty() || !ready_.empty() ||
         (!held && !requests_.empty()) ||
         (closing_ && !held && (chunk_batcher_.open_batches() > 0 || writer_.has_dropped()));
}

Duration Packer::WaitFor() const {
  const Instant now = options_.clock->Now();
  Instant until = upkeep_at_;
  if (writer_.has_chunks()) {
    until = std::min(until, writer_.retry_at());
  } else if (const auto due = chunk_batcher_.Deadline()) {
    until = std::min(until, *due);
  }
  return std::clamp<Duration>(until - now, Duration(0), kUpkeepEvery);
}

// nullopt: it stops.
std::optional<Packer::Round> Packer::WaitForRound(Duration wait) {
  std::unique_lock lock(mutex_);
  busy_ = false;
  unwritten_ = writer_.has_chunks() || writer_.has_dropped() || chunk_batcher_.open_batches() > 0;
  idle_.notify_all();
  wake_.wait_for(lock, wait, [this] { return HasWork(); });
  if (stopping_ || !failure_.ok()) return std::nullopt;
  busy_ = true;
  Round round{.ready = std::exchange(ready_, {}),
              .sender = std::exchange(sender_, {}),
              .closing = closing_};
  std::size_t bytes = 0;
  std::size_t events = 0;
  while (!writer_.has_chunks() && !requests_.empty() && bytes < kRoundBytes &&
         events < kRoundEvents) {
    events += requests_.front().events;
    bytes += requests_.front().value.size();
    round.requests.push_back(std::move(requests_.front()));
    requests_.pop_front();
  }
  round.closing = round.closing && requests_.empty();
  return round;
}

void Packer::Run(Round round) {
  HandleSender(round.sender);
  WriteReady(std::move(round.ready));
  for (const KeptRequest& request : round.requests) AddRequest(request);
  if (!writer_.has_chunks() || writer_.retry_at() <= options_.clock->Now()) {
    std::vector<EventsOfChunk> closed;
    chunk_batcher_.Tick(options_.clock->Now(), &closed);
    if (round.closing) chunk_batcher_.CloseAll(&closed);
    Pack(closed);
    Write(round.closing || upkeep_at_ <= options_.clock->Now());
  }
  Upkeep();
  LoadParked();
}

void Packer::AddRequest(const KeptRequest& kept) {
  const ByteSpan value = kept.value.view();
  const Status status = DecodeRequest(value, &request_);
  CHECK(status.ok());  // this process wrote it, or has read it before
  AddEvents(kept, request_);
  if (!kept.recovered) packed_(request_.tenant, value.size());
}

void Packer::AddEvents(const KeptRequest& kept, const IntakeRequest& request) {
  std::vector<EventsOfChunk> closed;
  std::vector<CoveredEvent> dropped;
  request_batcher_.Add(kept, request, Time(), &closed, &dropped);
  writer_.Drop(dropped);
  Pack(closed);
}

void Packer::Pack(const std::vector<EventsOfChunk>& closed) {
  for (const EventsOfChunk& events : closed) {
    std::vector<NewChunk> chunks = encoder_.Encode(events);
    std::size_t value_bytes = 0;
    for (const NewChunk& chunk : chunks) value_bytes += chunk.value.size();
    chunk_batcher_.Learn(*events.stream, events.lines.size(), value_bytes);
    const Instant now = options_.clock->Now();
    const bool early = events.second_closes > now;
    writer_.Add(std::move(chunks), early ? events.second_closes + kCommitWithRest : now);
  }
}

void Packer::Write(bool also_dropped_alone) {
  const StatusOr<OutboxWrite> written = writer_.Write(also_dropped_alone);
  if (!written.ok()) return Fail(written.status());
  if (!written->failure.ok() || !written->chunks.empty()) {
    parts_.write_errors->Add(written->failure, options_.clock->Now());
  }
  HandleWritten(*written);
}

// Only what is on the disk is covered and sent.
void Packer::HandleWritten(const OutboxWrite& written) {
  if (written.dropped.empty() && written.chunks.empty()) return;
  Cover(written.dropped);
  parts_.watch->HandleDropped(written.dropped);
  const Instant now = options_.clock->Now();
  std::vector<CoveredEvent> repeats;
  std::vector<SenderChunk> sent;
  for (const WrittenChunk& chunk : written.chunks) {
    request_batcher_.HandleWritten(chunk.covered, now, &repeats);
    Cover(chunk.covered);
    parts_.watch->HandleCovered(chunk.waiting.id, chunk.covered);
    if (chunk.waiting.chunk != nullptr)
      sent.push_back({chunk.waiting, chunk.value, chunk.commit_at});
  }
  writer_.Drop(repeats);
  Send(std::move(sent));
}

void Packer::Cover(const std::vector<CoveredEvent>& events) {
  parts_.intake->Cover(events);
  if (parts_.sealer != nullptr) parts_.sealer->HandleWritten(events);
}

void Packer::LoadParked() {
  LoadedChunks loaded = parts_.outbox->Load();
  loads_more_ = loaded.more;
  if (!loaded.failure.ok() && load_warnings_.Take(options_.clock->Now())) {
    LogWarning("outbox: cannot read waiting chunks from the spool: {}; retrying",
               ToString(loaded.failure));
  }
  damaged_ += loaded.lost.size();
  for (const OutboxId id : loaded.lost) parts_.watch->HandleBuried(id);
  std::vector<SenderChunk> sent;
  for (WaitingChunk& chunk : loaded.chunks) sent.push_back({.waiting = std::move(chunk)});
  Send(std::move(sent));
}

void Packer::Send(std::vector<SenderChunk> chunks) {
  if (chunks.empty()) return;
  const auto shared = std::make_shared<std::vector<SenderChunk>>(std::move(chunks));
  Then([sender = parts_.sender, shared] { sender->Add(std::move(*shared)); });
}

// When the copy, if there is one, has what the outbox has.
void Packer::Then(std::function<void()> next) {
  if (parts_.copier == nullptr) return next();
  parts_.copier->Then(std::move(next));
}

void Packer::AwaitReady(const ReadyChunk& one, OutboxId id) {
  if (one.stored_by) return parts_.watch->WatchChunk(id, *one.stored_by, one.done);
  if (one.copied_by) return parts_.copier->Await(*one.copied_by, one.done);
}

// They cover nothing of the intake: whoever sent them is told when they are not on the disk.
void Packer::WriteReady(std::vector<ReadyChunk> ready) {
  if (ready.empty()) return;
  std::vector<NewChunk> chunks;
  for (ReadyChunk& one : ready) chunks.push_back(std::move(one.chunk));
  const auto waiting = parts_.outbox->Append(chunks);
  parts_.write_errors->Add(waiting.status(), options_.clock->Now());
  if (!waiting.ok()) {
    if (parts_.outbox->broken()) Fail(waiting.status());
    const Status refused = Unavailable("outbox: {}", Message(waiting.status()));
    for (const ReadyChunk& one : ready) RefuseOne(one, refused);
    return;
  }
  std::vector<SenderChunk> sent;
  for (std::size_t i = 0; i < ready.size(); ++i) {
    AwaitReady(ready[i], (*waiting)[i].id);
    if ((*waiting)[i].chunk == nullptr) continue;
    sent.push_back({(*waiting)[i], chunks[i].value, options_.clock->Now()});
  }
  Send(std::move(sent));
  for (const ReadyChunk& one : ready) {
    if (!one.stored_by && !one.copied_by) one.done(OkStatus());
  }
}

void Packer::HandleSender(const SenderRequests& requests) {
  for (const OutboxId id : requests.done) {
    committed_.push_back(id);
    parts_.outbox->HandleCommitted(id);
    parts_.watch->HandleCommitted(id);
  }
  Archive();
  for (const OutboxId id : requests.postponed) parts_.outbox->Postpone(id);
  for (const ChunkToBury& burial : requests.burials) {
    // A deletion may remove the dictionary, and does not wait for this chunk.
    const auto recode = [&](const OutboxChunk& chunk, ByteSpan value) {
      return encoder_.WithoutDictionary(chunk, value, /*may_wait=*/!IsAway(burial.reason));
    };
    const Status buried = parts_.dead_letters->Bury(burial, parts_.outbox, recode);
    if (buried.ok()) parts_.watch->HandleBuried(burial.id);
    parts_.sender->HandleBuried(burial.id, buried);
  }
  for (const OutboxId id : requests.renumberings) {
    StatusOr<WaitingChunk> renumbered = writer_.Renumber(id);
    if (!renumbered.ok() && parts_.outbox->broken()) return Fail(renumbered.status());
    Then([sender = parts_.sender, id, renumbered = std::move(renumbered)] {
      sender->HandleRenumbered(id, renumbered);
    });
  }
  for (const OutboxId id : requests.halvings) {
    const Status halved = Halve(id);
    if (!halved.ok() && parts_.outbox->broken()) return Fail(halved);
    parts_.sender->HandleHalved(
        id, Annotate(halved, "the chunk is above its bucket's max_chunk_bytes, and cannot be cut"));
  }
}

Status Packer::Halve(OutboxId id) {
  ASSIGN_OR_RETURN(const SharedBytes bytes, parts_.outbox->Read(id));
  ASSIGN_OR_RETURN(const OutboxRecord record, DecodeOutboxRecord(bytes.view()));
  ASSIGN_OR_RETURN(std::vector<NewChunk> halves, encoder_.Halve(record.chunk, record.value));
  ASSIGN_OR_RETURN(const std::vector<WaitingChunk> waiting, parts_.outbox->Replace(id, halves));
  parts_.watch->HandleReplaced(id, waiting);
  std::vector<SenderChunk> sent;
  for (std::size_t i = 0; i < halves.size(); ++i) {
    if (waiting[i].chunk == nullptr) continue;
    sent.push_back({waiting[i], halves[i].value, options_.clock->Now()});
  }
  Send(std::move(sent));
  return OkStatus();
}

// Committed chunks leave the outbox when the archive, if there is one, has them on the disk. While
// it cannot be written they stay loaded, and only parked chunks wait for them.
void Packer::Archive() {
  constexpr std::size_t kAtOnce = 64;  // chunks: some 32 MB at most
  if (committed_.empty() || archive_at_ > options_.clock->Now()) return;
  std::size_t done = 0;
  while (done < committed_.size()) {
    const auto ids =
        std::span(committed_).subspan(done).first(std::min(kAtOnce, committed_.size() - done));
    if (parts_.archive != nullptr) {
      if (const Status kept = KeepInArchive(ids); !kept.ok()) {
        if (parts_.archive->broken()) return Fail(kept);
        LogWarning("archive: cannot queue chunks for archiving: {}; retrying", ToString(kept));
        archive_at_ = options_.clock->Now() + kUpkeepEvery;
        break;
      }
    }
    for (const OutboxId id : ids) parts_.outbox->Done(id);
    done += ids.size();
  }
  committed_.erase(committed_.begin(), committed_.begin() + static_cast<std::ptrdiff_t>(done));
}

Status Packer::KeepInArchive(std::span<const OutboxId> ids) {
  std::vector<SharedBytes> records;
  for (const OutboxId id : ids) {
    StatusOr<SharedBytes> record = parts_.outbox->Read(id);
    if (record.status().code() == StatusCode::kDataLoss) {
      LogWarning("archive: a chunk in the spool is damaged, so its events are not archived: {}",
                 ToString(record.status()));
      continue;
    }
    RETURN_IF_ERROR(record.status());
    records.push_back(*std::move(record));
  }
  return parts_.archive->Keep(records);
}

void Packer::Upkeep() {
  bool all = false;
  {
    const std::lock_guard lock(mutex_);
    all = trim_all_;
  }
  const Instant now = options_.clock->Now();
  if (!all && now < upkeep_at_) return;
  Archive();
  parts_.watch->Tick(now);
  encoder_.LogFailures();
  upkeep_at_ = now + kUpkeepEvery;
  Status flushed = parts_.outbox->Flush();
  if (now >= segments_ended_at_ + kEndSegmentsEvery) {
    segments_ended_at_ = now;
    if (flushed.ok()) flushed = parts_.outbox->EndOnlySegment();
  }
  // Also when nothing can be written: removing segments is what makes room.
  Status status = parts_.outbox->Trim(parts_.intake->first_number(), all && flushed.ok(),
                                      options_.free_bytes());
  if (parts_.outbox->needs_trim()) upkeep_at_ = now;
  // The intake's segment may never fill: few events come, or packed chunks bypass it.
  if (const auto request = parts_.outbox->HoldingRequest()) parts_.intake->Release(*request);
  if (status.ok()) status = flushed;
  if (!status.ok() && parts_.outbox->broken()) Fail(status);
  if (!status.ok())
    LogWarning("outbox: periodic cleanup of the spool failed: {}", ToString(status));
  const std::lock_guard lock(mutex_);
  if (all) trim_all_ = false;
}

// The rounds in between keep the outbox and the sender going.
void Packer::RecoverIntake() {
  IntakeReplay replay(std::move(recovery_.covered), std::move(recovery_.dropped));
  Status status =
      recovery_.reader([&](SpoolItem item) { return Recover(&replay, std::move(item)); });
  recovery_ = {};
  if (const auto group = replay.EndGroup()) parts_.deduplicator->EndGroup(*group);
  if (status.ok() && parts_.sealer != nullptr) parts_.sealer->FinishReplay();
  if (status.ok()) status = WaitForVerdicts(0);
  if (!status.ok()) return;
  parts_.intake->FinishRecovery();
  const std::lock_guard lock(mutex_);
  recovered_ = true;
  busy_ = true;  // until the next round is waited for: what was read is not written yet
}

// An error: it stops.
Status Packer::Recover(IntakeReplay* replay, SpoolItem item) {
  const std::uint64_t number = item.place.number;
  StatusOr<ReplayedRequest> read = replay->Read(std::move(item));
  if (!read.ok()) {
    LogWarning("intake: request {} is lost because its record in the spool is unreadable: {}",
               number, ToString(read.status()));
    ++damaged_;
    return OkStatus();
  }
  if (read->ended_group) {
    parts_.deduplicator->EndGroup(*read->ended_group);
    RETURN_IF_ERROR(WaitForVerdicts(kRecoveringBytes));
  }
  read_bytes_ += std::max(read->kept.value.size(), read->left * (kRoundBytes / kRoundEvents));
  RecoverRequest(*std::move(read), replay->request());
  if (read_bytes_ < kRoundBytes) return OkStatus();
  // What was read is written at once. While that cannot be done, nothing more is read.
  for (Duration wait{0}; read_bytes_ > 0; wait = WaitFor()) {
    if (!RunRound(wait)) return Cancelled("stopped");
    if (!writer_.has_chunks()) read_bytes_ = 0;
  }
  return OkStatus();
}

// Until the deduplicator has at most so much of what was read. An error: it stops.
Status Packer::WaitForVerdicts(std::size_t most_bytes) {
  const auto is_enough = [&] {
    const std::lock_guard lock(mutex_);
    return recovering_bytes_ <= most_bytes;
  };
  while (!is_enough()) {
    if (!RunRound(WaitFor())) return Cancelled("stopped");
  }
  return OkStatus();
}

// A request that the outbox has whole still counts in its group: others with its ids are
// duplicates.
void Packer::RecoverRequest(ReplayedRequest read, const IntakeRequest& request) {
  if (read.left > 0) {
    ++recovered_requests_;
    parts_.intake->Recover(read.kept.number, read.left);
    if (parts_.sealer != nullptr) {
      parts_.sealer->HandleReplayed(read.kept.number, request, read.kept.fates);
    }
  }
  if (read.kept.claims == nullptr) {
    if (read.left > 0) AddEvents(read.kept, request);
    return;
  }
  const BatchTime time = Time();
  const auto age =
      std::chrono::microseconds(std::max<std::int64_t>(0, time.wall_us - request.received_us));
  request_batcher_.AddStored(read.stored_ids, time.now - age);
  {
    const std::lock_guard lock(mutex_);
    recovering_bytes_ += read.kept.value.size();
  }
  std::vector<KeptRequest> one;
  one.push_back(std::move(read.kept));
  parts_.deduplicator->Add(std::move(one));
}

PackerStats Packer::stats() const {
  return {.recovered_requests = recovered_requests_,
          .renumbered = writer_.renumbered(),
          .repeats = request_batcher_.repeats(),
          .damaged = damaged_,
          .dictionaries = encoder_.stats()};
}

}  // namespace carillon
