#include "collector/pipeline/sender.h"

#include <algorithm>
#include <utility>

#include "base/model/epoch_refusal.h"
#include "base/reason.h"

namespace carillon {
namespace {

// A series of refusals is reported when it has lasted so long, and ends after such a pause.
constexpr Duration kLastingRefusal = std::chrono::seconds(5);
constexpr Duration kRefusalsEndAfter = std::chrono::minutes(1);
constexpr Duration kFailureIsRecent = std::chrono::minutes(1);

// The store works, but does not take the chunk.
bool IsRefusalOfChunk(const Status& status) {
  const StatusCode code = status.code();
  return SaysEpochIsAhead(status) || code == StatusCode::kOutOfRange ||
         code == StatusCode::kNotFound || code == StatusCode::kInvalidArgument ||
         code == StatusCode::kPermissionDenied || code == StatusCode::kUnauthenticated;
}

// It looks at the clock at least this often: the wall clock may jump.
constexpr Duration kMaxWait = std::chrono::seconds(1);

}  // namespace

Sender::Sender(SenderOptions options, std::function<void(SenderRequests)> ask)
    : options_(std::move(options)), ask_(std::move(ask)), schedule_(options_.limits) {}

Sender::~Sender() {
  Stop();
}

void Sender::Start() {
  thread_.Start([this] { Loop(); });
}

void Sender::Stop() {
  thread_.Stop();
}

SendTime Sender::Time() const {
  return {.now = options_.clock->Now(), .wall_seconds = WallSeconds(options_.clock->WallNow())};
}

void Sender::Add(std::vector<SenderChunk> chunks) {
  thread_.Post(
      [chunks = std::move(chunks)](Sender* self, const SendTime& time, SendEffects*) mutable {
        for (SenderChunk& chunk : chunks) self->AddNow(std::move(chunk), time);
      });
}

void Sender::AddNow(SenderChunk chunk, const SendTime& time) {
  const OutboxChunk& what = *chunk.waiting.chunk;
  const std::uint64_t age = time.wall_seconds - std::min(what.created, time.wall_seconds);
  const Duration left = options_.max_age - std::chrono::seconds(age);
  if (value_bytes_ + chunk.value.size() > kMaxValueBytes) chunk.value = {};
  value_bytes_ += chunk.value.size();
  schedule_.Add({.id = chunk.waiting.id,
                 .tenant = what.tenant,
                 .bucket = what.bucket,
                 .epoch = what.info.key.epoch,
                 .bytes = what.info.value_bytes,
                 .commit_at = chunk.commit_at,
                 .expires = time.now + left,
                 .postponed = chunk.waiting.postponed},
                time);
  held_[chunk.waiting.id] = {chunk.waiting.chunk, std::move(chunk.value)};
}

void Sender::HandleBuried(OutboxId id, Status status) {
  thread_.Post([id, status = std::move(status)](Sender* self, const SendTime& time, SendEffects*) {
    self->schedule_.HandleBuried(id, status, time);
    if (status.ok()) self->Forget(id);
  });
}

void Sender::HandleRenumbered(OutboxId id, StatusOr<WaitingChunk> renumbered) {
  thread_.Post(
      [id, renumbered = std::move(renumbered)](Sender* self, const SendTime& time, SendEffects*) {
        if (renumbered.ok()) self->held_.at(id).chunk = renumbered->chunk;
        self->schedule_.HandleRenumbered(id, renumbered.status(), time);
      });
}

void Sender::HandleHalved(OutboxId id, Status status) {
  thread_.Post(
      [id, status = std::move(status)](Sender* self, const SendTime& time, SendEffects* effects) {
        if (!status.ok()) {
          self->NoteAnswer(status);
          return self->schedule_.HandlePut(id, status, time, effects);
        }
        self->schedule_.HandleReplaced(id);
        self->Forget(id);
      });
}

void Sender::Hurry() {
  thread_.Post([](Sender* self, const SendTime&, SendEffects*) { self->schedule_.Hurry(); });
}

SenderStats Sender::stats() const {
  const std::lock_guard lock(mutex_);
  SenderStats stats = stats_;
  if (!stats.trouble.ok()) stats.troubled = options_.clock->Now() - troubled_since_;
  if (options_.clock->Now() - failed_at_ > kFailureIsRecent) stats.recent_failure = OkStatus();
  if (refused_at_ - refused_since_ < kLastingRefusal ||
      options_.clock->Now() - refused_at_ > kRefusalsEndAfter) {
    stats.refusal = OkStatus();
  }
  return stats;
}

Duration Sender::TimeToDeadline() const {
  const SendTime time = Time();
  const auto deadline = schedule_.Deadline(time);
  return deadline ? std::clamp<Duration>(*deadline - time.now, Duration(0), kMaxWait) : kMaxWait;
}

void Sender::Loop() {
  while (auto inputs = thread_.Wait(TimeToDeadline())) {
    const SendTime time = Time();
    SendEffects effects;
    for (Input& input : *inputs) input(this, time, &effects);
    schedule_.Tick(time, &effects);
    Perform(std::move(effects));
  }
}

void Sender::Perform(SendEffects effects) {
  SenderStats more;
  for (const ChunkToPut& put : effects.puts) {
    const std::uint64_t bytes = held_.at(put.id).chunk->info.value_bytes;
    ++(put.live ? more.live_chunks : more.stale_chunks);
    (put.live ? more.live_bytes : more.stale_bytes) += bytes;
    Put(put);
  }
  for (const CommitToSend& commit : effects.commits) SendCommit(commit);
  for (const OutboxId id : effects.committed) {
    ++more.chunks_committed;
    more.events_committed += held_.at(id).chunk->info.events;
    Forget(id);
  }
  for (const OutboxId id : effects.postponed) Forget(id);
  {
    const std::lock_guard lock(mutex_);
    stats_.live_chunks += more.live_chunks;
    stats_.live_bytes += more.live_bytes;
    stats_.stale_chunks += more.stale_chunks;
    stats_.stale_bytes += more.stale_bytes;
    stats_.chunks_committed += more.chunks_committed;
    stats_.events_committed += more.events_committed;
    stats_.commits += effects.commits_done;
    stats_.failures += effects.failures;
  }
  // Counted before: who is told that all is done sees it counted.
  SenderRequests requests{.done = std::move(effects.committed),
                          .burials = std::move(effects.burials),
                          .renumberings = std::move(effects.renumberings),
                          .postponed = std::move(effects.postponed)};
  if (!requests.empty()) ask_(std::move(requests));
}

void Sender::Put(const ChunkToPut& put) {
  const OutboxId id = put.id;
  const Held& held = held_.at(id);
  SharedBytes value = held.value;
  if (value.size() == 0) {
    StatusOr<SharedBytes> read = options_.outbox->ReadValue(id);
    if (!read.ok()) {
      // Damage stays: the chunk is given up like one that the store refuses.
      Status status = read.status().code() == StatusCode::kDataLoss
                          ? InvalidArgument("{}", Message(read.status()))
                          : read.status();
      thread_.Post([id, status = std::move(status)](Sender* self, const SendTime& time,
                                                    SendEffects* effects) {
        self->schedule_.HandlePut(id, status, time, effects);
      });
      return;
    }
    value = *std::move(read);
  }
  if (held.chunk->first_created != 0) return Refill(id, value);
  PutValue(id, std::move(value));
}

void Sender::PutValue(OutboxId id, SharedBytes value) {
  const OutboxChunk& chunk = *held_.at(id).chunk;
  options_.store->PutChunk(
      chunk.bucket, chunk.info.key, std::move(value),
      [id, mailbox = thread_.mailbox()](const Status& status) {
        mailbox->Post([id, status](Sender* self, const SendTime& time, SendEffects* effects) {
          self->HandlePutAnswer(id, status, time, effects);
        });
      });
}

// No deletion waits for a dead letter, so the cluster must apply those that it has missed.
void Sender::Refill(OutboxId id, const SharedBytes& value) {
  const OutboxChunk& chunk = *held_.at(id).chunk;
  const auto done = [id, value, mailbox = thread_.mailbox()](const Status& status) {
    mailbox->Post([id, value, status](Sender* self, const SendTime& time, SendEffects* effects) {
      if (status.code() == StatusCode::kUnimplemented) return self->PutValue(id, value);
      if (!status.ok()) return self->HandlePutAnswer(id, status, time, effects);
      self->NoteAnswer(status);
      self->schedule_.HandleReplaced(id);
      effects->committed.push_back(id);
    });
  };
  options_.store->RefillChunk(chunk.bucket, chunk.info, value, chunk.first_created, done);
}

void Sender::HandlePutAnswer(OutboxId id, const Status& status, const SendTime& time,
                             SendEffects* effects) {
  const bool is_refused = status.code() == StatusCode::kInvalidArgument;
  const OutboxChunk& chunk = *held_.at(id).chunk;
  if (is_refused && IsTooLarge(chunk)) {
    if (chunk.info.events > 1) return HalveUnlessStored(id);
    schedule_.NoteHopeless(id);
  }
  HandlePut(id, status, time, effects);
}

void Sender::HandlePut(OutboxId id, const Status& status, const SendTime& time,
                       SendEffects* effects) {
  NoteAnswer(status);
  if (status.ok()) DropValue(id);
  schedule_.HandlePut(id, status, time, effects);
}

bool Sender::IsTooLarge(const OutboxChunk& chunk) const {
  return options_.max_chunk_bytes_of &&
         chunk.info.value_bytes > options_.max_chunk_bytes_of(chunk.bucket);
}

// An earlier put may have stored the chunk before the limit was lowered, and its halves would
// double its events. Only a commit proves whether it is stored.
void Sender::HalveUnlessStored(OutboxId id) {
  const OutboxChunk& chunk = *held_.at(id).chunk;
  const Commit commit{.bucket = chunk.bucket,
                      .epoch = chunk.info.key.epoch,
                      .dc = options_.dc,
                      .chunks = {chunk.info}};
  options_.store->CommitSecond(commit, [id, mailbox = thread_.mailbox()](const Status& status) {
    mailbox->Post([id, status](Sender* self, const SendTime& time, SendEffects* effects) {
      if (HasReason(status, ErrorReason::kChunkNotStored) ||
          HasReason(status, ErrorReason::kChunkDiffers)) {
        return self->ask_({.halvings = {id}});
      }
      self->HandlePut(id, status, time, effects);
    });
  });
}

void Sender::SendCommit(const CommitToSend& commit) {
  Commit call{.bucket = commit.bucket, .epoch = commit.epoch, .dc = options_.dc};
  for (const OutboxId id : commit.chunks) call.chunks.push_back(held_.at(id).chunk->info);
  auto done = [id = commit.id, mailbox = thread_.mailbox()](const Status& status) {
    mailbox->Post([id, status](Sender* self, const SendTime& time, SendEffects* effects) {
      self->NoteAnswer(status);
      self->schedule_.HandleCommit(id, status, time, effects);
    });
  };
  options_.store->CommitSecond(call, std::move(done));
}

void Sender::NoteAnswer(const Status& status) {
  const std::lock_guard lock(mutex_);
  if (stats_.trouble.ok()) troubled_since_ = options_.clock->Now();
  stats_.trouble = status.code() == StatusCode::kAlreadyExists ? OkStatus() : status;
  if (stats_.trouble.ok()) return;
  const Instant now = options_.clock->Now();
  stats_.recent_failure = status;
  failed_at_ = now;
  if (!IsRefusalOfChunk(status)) return;
  if (stats_.refusal.ok() || now - refused_at_ > kRefusalsEndAfter) refused_since_ = now;
  refused_at_ = now;
  stats_.refusal = status;
}

void Sender::DropValue(OutboxId id) {
  SharedBytes& value = held_.at(id).value;
  value_bytes_ -= value.size();
  value = {};
}

void Sender::Forget(OutboxId id) {
  DropValue(id);
  held_.erase(id);
}

}  // namespace carillon
