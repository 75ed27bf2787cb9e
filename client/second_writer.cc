#include "client/second_writer.h"

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/checksum.h"
#include "base/chunk/dictionary_maker.h"
#include "base/model/epoch_refusal.h"
#include "base/model/removed_chunk.h"
#include "base/process/machine_name.h"
#include "base/process/resource_limits.h"
#include "base/reason.h"
#include "base/time/backoff.h"
#include "base/time/clock.h"
#include "client/read/client_bucket_store.h"
#include "client/retry.h"
#include "client/write/client_second_writer.h"
#include "client/write/commit_ledger.h"
#include "client/write/dictionary_store.h"
#include "client/write/put_batches.h"
#include "client/write/second_batcher.h"
#include "client/write/writer_seals.h"

namespace carillon {
namespace {

// Raw events wait for a compressor up to the size of so many chunks.
constexpr std::size_t kMaxWaitingChunks = 24;
// The next put waits while those in flight have so many bytes, so that a slow disk writes them
// before they time out.
constexpr std::size_t kMaxPutBytes = std::size_t{16} << 20;
// Commits that are too large for a batch each need a call of their own, so fewer of them are under
// way than SecondWriterOptions::max_in_flight may allow.
constexpr std::size_t kMaxCommitCalls = 64;
constexpr std::size_t kMaxCompressors = 2;
// How often a finished writer checks whether the second of its last events has ended.
constexpr Duration kOwedSealPoll = std::chrono::milliseconds(100);

Epoch CurrentSecond() {
  return Epoch(WallSeconds(SystemClock().WallNow()));
}

SecondWriterOptions WithWriter(SecondWriterOptions options) {
  if (options.writer == 0) options.writer = RandomWriter();
  return options;
}

std::string NameOfOwnSeals(const SecondWriterOptions& options) {
  if (!options.name.empty()) return options.name;
  return DefaultWriterName("cpp", MachineName(), {program_invocation_short_name, options.cell});
}

}  // namespace

ClientSecondWriter::ClientSecondWriter(Client* client, SecondWriterOptions options, Sealing sealing,
                                       Duration return_time)
    : client_(client),
      options_(WithWriter(std::move(options))),
      sealing_(sealing),
      batcher_({.max_chunk_bytes = options_.max_chunk_bytes,
                .max_buffered_bytes = options_.max_buffered_bytes,
                .max_open_seconds = options_.max_open_seconds}),
      ledger_({.bucket = options_.bucket, .dc = options_.dc, .cell = options_.cell},
              options_.writer),
      seals_(client, options_.bucket, options_.dc,
             sealing == Sealing::kOwn ? NameOfOwnSeals(options_) : "") {
  if (sealing == Sealing::kOwn) dismiss_at_ = SystemClock().Now() + return_time;
  if (options_.dictionaries) {
    dictionaries_.emplace(DictionariesIn(client),
                          DictionaryMakerOptions{.waits = options_.wait_for_dictionaries});
  }
  const std::size_t cores = UsableCores();
  for (std::size_t i = 0; i < std::min(cores, kMaxCompressors); ++i) {
    compressors_.emplace_back([this] { CompressUntilStopped(); });
  }
}

ClientSecondWriter::~ClientSecondWriter() {
  {
    std::unique_lock lock(mutex_);
    stopping_ = true;
    DropWaiting();
    work_.notify_all();
    space_.wait(lock, [this] { return in_flight_ == 0; });
  }
  for (std::thread& compressor : compressors_) compressor.join();
  if (IsAway(failure_)) return;  // a last seal would only wait for the same timeout
  std::unique_lock lock(mutex_);
  SayGoodbye(failure_.ok() ? WriterSeals::End::kFinally : WriterSeals::End::kBroken, &lock);
}

bool ClientSecondWriter::AreJobsFull() const {
  return job_bytes_ >= kMaxWaitingChunks * options_.max_chunk_bytes;
}

// Batches that are not compressed, and commits that are not sent. Under the lock.
void ClientSecondWriter::DropWaiting() {
  in_flight_ -=
      jobs_.size() + taken_.size() + contested_.size() + unannounced_.size() + ready_.size();
  jobs_.clear();
  job_bytes_ = 0;
  taken_.clear();
  contested_.clear();
  accepted_.reset();
  unannounced_.clear();
  ready_.clear();
}

// Wakes the caller only when it can add many chunks, which then travel together. Under the lock.
void ClientSecondWriter::EndOne() {
  if (--in_flight_ <= options_.max_in_flight / 2) space_.notify_all();
}

Status ClientSecondWriter::AddFrom(const EventOrigin& origin, Epoch epoch, std::string_view type,
                                   std::string_view subtype, std::string_view event) {
  if (broken_.load(std::memory_order_relaxed)) [[unlikely]]
    return Carry({});
  BatcherEffects effects;
  RETURN_IF_ERROR(batcher_.Add(epoch, type, subtype, event, &effects, origin));
  // Only this thread writes them.
  events_.store(events_.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
  raw_bytes_.store(raw_bytes_.load(std::memory_order_relaxed) + event.size() + 1,
                   std::memory_order_relaxed);
  if (sealing_ == Sealing::kOwn && noted_ != epoch) NoteAccepted(epoch);
  if (effects.empty()) return OkStatus();
  return Carry(std::move(effects));
}

// The second of a punctual event must wait for this writer from now on: by the time of its commit,
// the other writers have sealed it.
void ClientSecondWriter::NoteAccepted(Epoch epoch) {
  noted_ = epoch;
  if (epoch <= FinishedAt(CurrentSecond())) return;
  const std::lock_guard lock(mutex_);
  if (seals_.Covers(epoch) || !failure_.ok()) return;
  accepted_ = std::max(accepted_.value_or(epoch), epoch);
  work_.notify_one();
}

Status ClientSecondWriter::CommitSecond(Epoch epoch, bool seal) {
  BatcherEffects effects;
  batcher_.Close(epoch, seal, &effects);
  return Carry(std::move(effects));
}

Status ClientSecondWriter::Finish() {
  BatcherEffects effects;
  batcher_.CloseAll(&effects);
  RETURN_IF_ERROR(Carry(std::move(effects)));
  noted_.reset();
  std::unique_lock lock(mutex_);
  space_.wait(lock, [this] { return in_flight_ == 0 && (!announcing_ || !failure_.ok()); });
  if (!failure_.ok()) return failure_;
  accepted_.reset();
  SayGoodbye(WriterSeals::End::kForNow, &lock);
  if (seals_.owes_seal()) work_.notify_all();
  return OkStatus();
}

// Everything is acknowledged. The next announcement waits for the leave.
void ClientSecondWriter::SayGoodbye(WriterSeals::End end, std::unique_lock<std::mutex>* lock) {
  const std::vector<Commit> goodbye = seals_.TakeGoodbye(end, CurrentSecond());
  if (goodbye.empty()) return;
  announcing_ = true;
  lock->unlock();
  seals_.SendGoodbye(goodbye);
  lock->lock();
  announcing_ = false;
  space_.notify_all();
  work_.notify_all();
}

// Meanwhile it seals the second that Finish left open, once that has ended without further events.
void ClientSecondWriter::AwaitWork(std::unique_lock<std::mutex>* lock) {
  while (!stopping_ && !MustAnnounce()) {
    if (dismiss_at_ && !announcing_ && SystemClock().Now() >= *dismiss_at_) {
      dismiss_at_.reset();
      seals_.DismissPredecessors();
    }
    if (!jobs_.empty() || !taken_.empty() || !contested_.empty()) return;
    const bool owes = seals_.owes_seal() && !seals_.may_be_live() && !announcing_ && failure_.ok();
    if (owes && seals_.IsOwedSealDue(CurrentSecond())) {
      SayGoodbye(WriterSeals::End::kForNow, lock);
    } else if (owes || dismiss_at_) {
      work_.wait_for(*lock, kOwedSealPoll);
    } else {
      work_.wait(*lock);
    }
  }
}

SecondWriterStats ClientSecondWriter::stats() const {
  const std::lock_guard lock(mutex_);
  SecondWriterStats stats = acknowledged_;
  stats.events = events_.load(std::memory_order_relaxed);
  stats.raw_bytes = raw_bytes_.load(std::memory_order_relaxed);
  if (dictionaries_) stats.dictionaries = dictionaries_->adopted();
  return stats;
}

Status ClientSecondWriter::Carry(BatcherEffects effects) {
  for (EventBatch& batch : effects.batches) RETURN_IF_ERROR(Enqueue(std::move(batch)));
  std::vector<CommitOrder> orders;
  std::vector<Learned> learned;
  {
    const std::lock_guard lock(mutex_);
    if (!failure_.ok()) return failure_;
    for (const ClosedSecond& closed : effects.closed) {
      ledger_.Close(closed.epoch, closed.seal, &orders);
    }
    in_flight_ += orders.size();
    learned.swap(learned_);
  }
  for (const Learned& seen : learned) {
    batcher_.Learn(seen.type, seen.subtype, seen.raw_bytes, seen.value_bytes);
  }
  SendCommits(std::move(orders));
  return OkStatus();
}

// Waits for room: this is where Add feels that the cluster is slower than its caller.
Status ClientSecondWriter::Enqueue(EventBatch batch) {
  std::unique_lock lock(mutex_);
  space_.wait(lock, [this] {
    return !failure_.ok() || (in_flight_ < options_.max_in_flight && !AreJobsFull());
  });
  if (!failure_.ok()) return failure_;
  ++in_flight_;
  const RoundId round = ledger_.StartPart(batch.epoch);
  job_bytes_ += batch.lines.size();
  jobs_.push_back({.round = round, .batch = std::move(batch)});
  work_.notify_one();
  return OkStatus();
}

void ClientSecondWriter::CompressUntilStopped() {
  while (true) {
    std::unique_lock lock(mutex_);
    AwaitWork(&lock);
    if (MustAnnounce()) {
      announcing_ = true;
      lock.unlock();
      Announce();
      continue;
    }
    if (!taken_.empty()) {
      Put put = std::move(taken_.front());
      taken_.pop_front();
      lock.unlock();
      Settle(std::move(put));
      continue;
    }
    if (!contested_.empty()) {
      const CommitOrder order = std::move(contested_.front());
      contested_.pop_front();
      lock.unlock();
      Settle(order);
      continue;
    }
    if (jobs_.empty()) return;
    Job job = std::move(jobs_.front());
    jobs_.pop_front();
    encoding_.push_back(&job);
    if (AreJobsFull()) space_.notify_all();
    job_bytes_ -= job.batch.lines.size();
    lock.unlock();
    for (Put& put : Pack(job)) {
      lock.lock();
      space_.wait(lock, [this] { return put_bytes_ < kMaxPutBytes; });
      lock.unlock();
      const std::uint64_t source = job.batch.source;
      if (source != 0 && options_.take_over && options_.take_over(source, put.info, put.value)) {
        LeaveOut(std::move(put));
      } else {
        SendPut(std::move(put));
      }
    }
  }
}

std::vector<EncodedChunk> ClientSecondWriter::Encode(const EventBatch& batch) {
  std::shared_ptr<const Dictionary> dictionary;
  if (dictionaries_ && batch.lines.size() <= kMaxRawBytesWithDictionary) {
    const ChunkKey key{batch.epoch, options_.dc, options_.cell, batch.type, batch.subtype};
    dictionary = dictionaries_->Choose(DictionaryKeyOf(key, options_.bucket, 0), batch.lines);
  }
  return EncodeLines(batch.lines, options_.max_chunk_bytes, dictionary.get());
}

// The chunks of a batch, counted as in flight, and numbered in the order in which the batches of
// their second came: it is read in that order.
std::vector<ClientSecondWriter::Put> ClientSecondWriter::Pack(const Job& job) {
  std::vector<EncodedChunk> chunks = Encode(job.batch);
  const EventBatch& batch = job.batch;
  Learned learned{batch.type, batch.subtype, batch.lines.size(), 0};
  for (const EncodedChunk& chunk : chunks) learned.value_bytes += chunk.value.size();
  std::vector<Put> puts;
  std::unique_lock lock(mutex_);
  const auto first_of_round = [&] {
    return std::find_if(encoding_.begin(), encoding_.end(),
                        [&](const Job* other) { return other->round == job.round; });
  };
  numbered_.wait(lock, [&] { return *first_of_round() == &job; });
  encoding_.erase(first_of_round());
  numbered_.notify_all();
  learned_.push_back(std::move(learned));
  ledger_.SplitPart(job.round, chunks.size());
  in_flight_ += chunks.size() - 1;
  std::size_t line = 0;
  std::size_t byte = 0;
  for (EncodedChunk& chunk : chunks) {
    ChunkInfo info{.key = ledger_.NextKey(batch.epoch, batch.type, batch.subtype),
                   .events = chunk.events,
                   .raw_bytes = chunk.raw_bytes,
                   .value_bytes = static_cast<std::uint32_t>(chunk.value.size()),
                   .value_crc = Crc32c(chunk.value)};
    if (batch.source != 0) {
      const ByteSpan lines = ByteSpan(batch.lines).substr(byte, chunk.raw_bytes);
      info.key.number = ChunkNumberOf({batch.source, batch.records[line]}, lines);
      info.lines_crc = LinesCrcOf(lines);
    }
    line += chunk.events;
    byte += chunk.raw_bytes;
    puts.push_back(
        {job.round, std::move(info), SharedBytes(std::move(chunk.value)), batch.source != 0});
  }
  return puts;
}

void ClientSecondWriter::SendPut(Put put) {
  const ChunkKey key = put.info.key;
  const SharedBytes value = put.value;
  {
    const std::lock_guard lock(mutex_);
    put_bytes_ += value.size();
  }
  client_->PutChunkAsync(options_.bucket, key, value,
                         [this, put = std::move(put)](StatusOr<PutReply> reply) mutable {
                           HandlePut(std::move(put), reply.status());
                         });
}

void ClientSecondWriter::HandlePut(Put put, const Status& status) {
  {
    const std::lock_guard lock(mutex_);
    if (put_bytes_ >= kMaxPutBytes) space_.notify_all();
    put_bytes_ -= put.value.size();
  }
  if (KeyConflictOf(status) != KeyConflict::kNone) {
    const std::lock_guard lock(mutex_);
    if (stopping_ || !failure_.ok()) {
      --in_flight_;
      return space_.notify_all();
    }
    taken_.push_back(std::move(put));
    return work_.notify_one();
  }
  if (status.ok()) return HandleStored(std::move(put));
  HandlePutError(std::move(put), status);
}

void ClientSecondWriter::HandlePutError(Put put, const Status& status) {
  if (IsSkipped(status)) return HandleStored(std::move(put));  // see EndCommit
  Break(Annotate(status, fmt::format("put {}", ToString(put.info.key))));
}

void ClientSecondWriter::LeaveOut(Put put) {
  {
    const std::lock_guard lock(mutex_);
    left_out_.insert(put.info.key);
  }
  HandleStored(std::move(put));
}

void ClientSecondWriter::HandleStored(Put put) {
  std::vector<CommitOrder> orders;
  {
    const std::lock_guard lock(mutex_);
    ++acknowledged_.chunks;
    acknowledged_.value_bytes += put.info.value_bytes;
    ledger_.HandleStored(put.round, std::move(put.info), &orders);
    if (stopping_ || !failure_.ok()) orders.clear();
    in_flight_ += orders.size();
  }
  SendCommits(std::move(orders));
  const std::lock_guard lock(mutex_);
  EndOne();
}

// Then what waits for it is sent. One thread at a time.
void ClientSecondWriter::Announce() {
  Epoch epoch;
  {
    const std::lock_guard lock(mutex_);
    epoch = std::exchange(accepted_, std::nullopt).value_or(epoch);
    for (const CommitOrder& order : unannounced_) epoch = std::max(epoch, order.commit.epoch);
  }
  const WriterSeals::Announced announced = seals_.Announce(epoch);
  std::vector<CommitOrder> orders;
  {
    const std::lock_guard lock(mutex_);
    seals_.Handle(announced);
    announcing_ = false;
    if (accepted_ && seals_.Covers(*accepted_)) accepted_.reset();
    orders.swap(unannounced_);
    space_.notify_all();
  }
  // After a failure, waiting would only make the events later. The next commit announces again.
  SendCommits(std::move(orders), /*even_unannounced=*/!announced.status.ok());
}

void ClientSecondWriter::SendCommits(std::vector<CommitOrder> orders, bool even_unannounced) {
  if (orders.empty()) return;
  {
    const std::lock_guard lock(mutex_);
    const auto known =
        std::stable_partition(orders.begin(), orders.end(), [&](const CommitOrder& order) {
          return even_unannounced || IsCovered(order.commit.epoch);
        });
    for (auto order = orders.begin(); order != known; ++order) seals_.Stamp(&order->commit);
    std::move(known, orders.end(), std::back_inserter(unannounced_));
    std::move(orders.begin(), known, std::back_inserter(ready_));
    if (MustAnnounce()) work_.notify_one();
  }
  SendReady();
}

// A writer of old events closes thousands of seconds at once. Its commits leave half of the window
// to the puts. Under the lock.
bool ClientSecondWriter::MayCommit(const Commit& commit) const {
  if (committing_ < kMaxCommitCalls) return true;
  return committing_ < options_.max_in_flight / 2 && PutBatches::Takes(commit);
}

// One thread at a time: others leave theirs to it.
void ClientSecondWriter::SendReady() {
  std::unique_lock lock(mutex_);
  if (sending_) return;
  sending_ = true;
  ++in_flight_;  // this is there until it is done
  while (!ready_.empty() && MayCommit(ready_.front().commit)) {
    CommitOrder order = std::move(ready_.front());
    ready_.pop_front();
    ++committing_;
    lock.unlock();
    SendCommit(std::move(order));
    lock.lock();
  }
  sending_ = false;
  EndOne();
}

void ClientSecondWriter::SendCommit(CommitOrder order) {
  std::unique_lock lock(mutex_);
  const std::size_t left_out = std::erase_if(order.commit.chunks, [this](const ChunkInfo& chunk) {
    return left_out_.erase(chunk.key) != 0;
  });
  lock.unlock();
  if (left_out > 0 && order.commit.chunks.empty() && !order.commit.seal) {
    return EndCommit(order, OkStatus());
  }
  const auto sent = std::make_shared<const CommitOrder>(std::move(order));
  client_->CommitSecondAsync(sent->commit,
                             [this, sent](const Status& status) { HandleCommit(*sent, status); });
}

void ClientSecondWriter::HandleCommit(CommitOrder order, const Status& status) {
  if (KeyConflictOf(status) != KeyConflict::kNone ||
      HasReason(status, ErrorReason::kChunkDiffers)) {
    const std::lock_guard lock(mutex_);
    if (!stopping_ && failure_.ok()) {
      contested_.push_back(std::move(order));
      return work_.notify_one();
    }
  }
  EndCommit(order, status);
}

void ClientSecondWriter::EndCommit(const CommitOrder& order, Status status) {
  {
    const std::lock_guard lock(mutex_);
    --committing_;
    if (IsSkipped(status)) {
      for (const ChunkInfo& chunk : order.commit.chunks) {
        acknowledged_.expired_events += chunk.events;
      }
      status = OkStatus();
    }
  }
  if (!status.ok()) return Break(Annotate(status, "commit of a second"));
  std::vector<CommitOrder> orders;
  {
    const std::lock_guard lock(mutex_);
    ++acknowledged_.seconds;
    ledger_.HandleCommitted(order.round, &orders);
    if (stopping_ || !failure_.ok()) orders.clear();
    in_flight_ += orders.size();
  }
  SendCommits(std::move(orders));
  SendReady();
  const std::lock_guard lock(mutex_);
  EndOne();
}

// The first failure stays. What is in flight ends by itself.
void ClientSecondWriter::Break(const Status& status) {
  const std::lock_guard lock(mutex_);
  if (failure_.ok()) failure_ = status;
  broken_.store(true, std::memory_order_relaxed);
  DropWaiting();
  --in_flight_;
  space_.notify_all();
}

std::unique_ptr<SecondWriter> SecondWriter::Create(Client* client, SecondWriterOptions options) {
  CHECK(options.max_chunk_bytes > 0 && options.max_chunk_bytes <= kMaxChunkBytesLimit);
  CHECK(options.max_in_flight > 0);
  CHECK(options.writer <= CommitLedger::kMaxWriter);
  return std::make_unique<ClientSecondWriter>(client, std::move(options),
                                              ClientSecondWriter::Sealing::kOwn);
}

}  // namespace carillon
