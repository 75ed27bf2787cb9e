#include "collector/pipeline/pipeline.h"

#include <algorithm>
#include <atomic>
#include <limits>
#include <utility>

#include "base/process/log.h"
#include "base/random.h"
#include "collector/pipeline/chunk_numbers.h"
#include "collector/pipeline/commit_watch.h"
#include "collector/pipeline/dead_letters.h"
#include "collector/pipeline/intake_log.h"
#include "collector/pipeline/outbox_log.h"
#include "collector/pipeline/packer.h"
#include "collector/pipeline/request_check.h"
#include "collector/pipeline/sealer.h"
#include "collector/pipeline/sender.h"
#include "collector/pipeline/stop_files.h"
#include "collector/pipeline/tenant_counts.h"
#include "storage/durable_directory.h"

namespace carillon {
namespace {

// Each chunk of the backlog takes about 10 bytes of memory (ParkedChunks).
constexpr std::size_t kMaxBacklogChunks = 4'000'000;
constexpr std::uint64_t kDeadLetterShare = 8;  // one part of so many
constexpr SpoolPart kParts[] = {SpoolPart::kIntake, SpoolPart::kOutbox, SpoolPart::kDead};
// What a stop waits for the last changes to be copied: they change nothing for whoever was
// answered.
constexpr Duration kLastCopies = std::chrono::seconds(2);
constexpr Duration kRetryWhenFull = std::chrono::seconds(10);
constexpr Duration kRetryWhenBusy = std::chrono::seconds(1);
// A client that is told 503 comes again, perhaps to another collector. So many of its tries find
// the first one still asking for its claims, so that one of them gets these.
constexpr int kAwaitedTries = 3;

// A request on its way to the disk, and what is to be done then.
struct PendingRequest {
  std::string tenant;
  std::size_t bytes = 0;
  std::uint64_t json_bytes = 0;
  std::size_t events = 0;
  std::shared_ptr<const EventClaims> claims;
  AckLevel level = AckLevel::kLocal;
  Instant deadline;
  Sealer::Arrival arrival = {};      // if there is a sealer
  std::function<void(Status)> done;  // hears what became of it
};

class SpoolPipeline final : public Pipeline {
 public:
  explicit SpoolPipeline(PipelineOptions options) : options_(std::move(options)) {}
  ~SpoolPipeline() override;

  Status Recover();

  void Keep(const IntakeRequest& request, std::function<void(Status)> done) override;
  void KeepChunk(const PackedChunk& chunk, std::function<void(Status)> done) override;
  Duration RetryAfter() const override { return full_ ? kRetryWhenFull : kRetryWhenBusy; }
  void AwaitRoom(std::string_view tenant) override;
  Status Drain(Duration grace) override;
  PipelineStats stats() const override;

 private:
  Status OpenDirectory();
  SpoolLogOptions LogOptions(SpoolPart part, std::uint64_t share, std::uint64_t max_segment) const;
  void Then(std::function<void()> next);
  Status OpenLogs(IntakeRecovery* intake, OutboxRecovery* outbox);
  Status CheckOutboxEnd();
  void MakeParts(IntakeRecovery recovery);
  Status MakeSealer();
  Status Admit(const IntakeRequest& request);
  Status Reserve(const IntakeRequest& request, std::size_t bytes);
  std::uint64_t MaxWaitingBytes() const;
  void TellSealer(const IntakeRequest& request, PendingRequest* pending);
  Status ReserveAck(AckLevel level, std::size_t events);
  void UnreserveAck(AckLevel level, std::size_t events);
  void HandleKept(const PendingRequest& request, const Status& kept, std::uint64_t number);
  SpoolUse Used() const;
  std::uint64_t SharedFreeBytes() const;
  Status CheckSpace(std::string_view tenant, std::uint64_t bytes);
  Status AdmitChunk(const PackedChunk& chunk);

  const PipelineOptions options_;
  std::unique_ptr<FileLock> lock_;
  TenantCounts counts_;
  SpoolShares shares_{{.bytes = options_.max_spool_bytes, .chunks = kMaxBacklogChunks}};
  // One log may still fit into the space that it has allocated while the other one fails.
  WriteErrors intake_errors_{options_.files, options_.directory};
  WriteErrors outbox_errors_{options_.files, options_.directory};
  std::atomic<bool> draining_{false};
  std::atomic<bool> full_{false};            // the last refusal was for want of space
  std::atomic<std::uint64_t> unwritten_{0};  // bytes on their way to the intake log
  std::uint64_t damaged_ = 0;                // found by Open
  std::uint64_t recovered_chunks_ = 0;
  std::uint64_t spool_id_ = 0;

  CommitWatch watch_;
  std::unique_ptr<SpoolCopier> copier_;    // may be null
  std::unique_ptr<SpoolLog> intake_file_;  // until MakeParts
  std::unique_ptr<DeadLetters> dead_letters_;
  std::unique_ptr<ChunkNumbers> numbers_;
  std::unique_ptr<OutboxLog> outbox_;
  std::unique_ptr<Sealer> sealer_;  // may be null
  std::unique_ptr<IntakeLog> intake_;
  std::unique_ptr<Deduplicator> deduplicator_;
  std::unique_ptr<Sender> sender_;
  std::unique_ptr<Packer> packer_;
};

SpoolPipeline::~SpoolPipeline() {
  // In the order of the events' way: nobody is told anything after it has stopped.
  if (intake_) intake_->Stop();
  if (copier_) copier_->Stop();
  if (deduplicator_) deduplicator_->Stop();
  if (packer_) packer_->Stop();
  if (sender_) sender_->Stop();
  if (sealer_) sealer_->Stop();
  if (packer_ && !outbox_->broken()) {
    const Status saved = SaveOutboxEnd(options_.files, options_.directory, outbox_->last_number());
    if (!saved.ok())
      LogWarning(
          "outbox: cannot save the last record number, so the next start cannot detect truncation: "
          "{}",
          ToString(saved));
  }
  watch_.FailAll(Unavailable("the collector is stopping"));
}

Status SpoolPipeline::OpenDirectory() {
  const std::string& path = options_.directory;
  RETURN_IF_ERROR(MakeDurableDirectory(options_.files, path));
  ASSIGN_OR_RETURN(lock_, options_.files->Lock(path + "/LOCK"));
  for (const SpoolPart part : kParts) {
    RETURN_IF_ERROR(options_.files->MakeDirectory(path + "/" + std::string(ToString(part))));
  }
  return options_.files->SyncDirectory(path);
}

SpoolLogOptions SpoolPipeline::LogOptions(SpoolPart part, std::uint64_t share,
                                          std::uint64_t max_segment) const {
  const std::uint64_t segment = std::min(options_.max_spool_bytes / share, max_segment);
  SpoolLogOptions log{.files = options_.files,
                      .directory = options_.directory + "/" + std::string(ToString(part)),
                      .clock = options_.clock,
                      .seed = RandomSeed(),
                      .segment_bytes = segment,
                      .allocate_bytes = segment / 4};
  if (copier_ == nullptr) return log;
  log.watch = [copier = copier_.get(), part](const SpoolSegmentChange& change) {
    const CopyFile file{part, change.segment.value()};
    if (change.removed) return copier->HandleRemoved(file);
    copier->HandleGrown(file, change.bytes, change.reader);
  };
  return log;
}

// When the copy has what is on the disk now; in the order of the calls.
void SpoolPipeline::Then(std::function<void()> next) {
  if (copier_ == nullptr) return next();
  copier_->Then(std::move(next));
}

Status SpoolPipeline::OpenLogs(IntakeRecovery* intake, OutboxRecovery* outbox) {
  constexpr std::uint64_t kMiB = 1 << 20;
  const auto visit = [this](const SpoolItem& item) {
    const Status version = CheckRequestVersion(item.value);
    if (version.code() == StatusCode::kUnimplemented) return version;
    IntakeRequest request;
    // What cannot be read is told of by the packer.
    if ((!options_.found && !sealer_) || !DecodeRequest(item.value, &request).ok()) {
      return OkStatus();
    }
    if (options_.found) options_.found(request);
    if (sealer_) sealer_->HandleFound(request);
    return OkStatus();
  };
  // A start needs memory for each event of the intake, which keeps at least one segment.
  ASSIGN_OR_RETURN(intake_file_,
                   SpoolLog::Open(LogOptions(SpoolPart::kIntake, 16, 64 * kMiB), visit));
  const auto& segments = intake_file_->segments();
  const std::uint64_t first_request =
      segments.empty() ? std::numeric_limits<std::uint64_t>::max() : segments.front().first_number;
  ASSIGN_OR_RETURN(outbox_, OutboxLog::Open(LogOptions(SpoolPart::kOutbox, 32, 64 * kMiB),
                                            first_request, outbox, options_.window));
  // A number that a chunk of the outbox covers is no new request's.
  intake_file_->SkipTo(outbox->next_request);
  ASSIGN_OR_RETURN(dead_letters_, DeadLetters::Open(LogOptions(SpoolPart::kDead, 64, 64 * kMiB),
                                                    options_.max_spool_bytes / kDeadLetterShare));
  (void)numbers_->SaveWriter();  // best effort: the first chunk saves it too
  damaged_ = intake_file_->damaged() + outbox_->damaged() + dead_letters_->damaged();
  RETURN_IF_ERROR(CheckOutboxEnd());
  intake->reader = intake_file_->Reader();
  intake->covered = std::move(outbox->covered);
  intake->dropped = std::move(outbox->dropped);
  return OkStatus();
}

// What is missing at the end leaves no damage behind.
Status SpoolPipeline::CheckOutboxEnd() {
  ASSIGN_OR_RETURN(const std::uint64_t noted, TakeOutboxEnd(options_.files, options_.directory));
  const std::uint64_t last = outbox_->last_number();
  const bool is_gone = last == 0 && numbers_->were_given() && !intake_file_->segments().empty();
  if (last >= noted && !is_gone) return OkStatus();
  if (last < noted) ++damaged_;
  LogWarning(
      "{}/outbox: {} while no collector ran. Events that the cluster already has are stored again, "
      "unless they have ids; unsent chunks that clients had uploaded ready-made are lost",
      options_.directory, last == 0 ? "it was emptied" : "its end was cut off");
  return OkStatus();
}

Status SpoolPipeline::MakeSealer() {
  ASSIGN_OR_RETURN(SealsFile saved, ReadSealsFile(options_.files, options_.directory));
  SealerOptions options{.store = options_.store,
                        .clock = options_.clock,
                        .dc = options_.dc,
                        .lateness = options_.lateness,
                        .name = fmt::format("{}.{:08x}", options_.name_prefix, spool_id_),
                        .has_one_bucket = options_.has_one_bucket,
                        .files = options_.files,
                        .directory = options_.directory};
  sealer_ = std::make_unique<Sealer>(std::move(options), std::move(saved));
  return OkStatus();
}

void SpoolPipeline::MakeParts(IntakeRecovery recovery) {
  intake_ = std::make_unique<IntakeLog>(
      std::move(intake_file_),
      [this](std::vector<KeptRequest> kept) {
        const auto shared = std::make_shared<std::vector<KeptRequest>>(std::move(kept));
        Then([this, shared] { deduplicator_->Add(std::move(*shared)); });
      },
      [this](ClaimOwner owner) { Then([this, owner] { deduplicator_->EndGroup(owner); }); });
  // Overdue requests must leave memory and disk space for new ones.
  ClaimLimits claims = options_.claims;
  claims.max_overdue_bytes =
      std::min<std::size_t>(claims.max_overdue_bytes, options_.max_waiting_bytes / 4);
  const auto has_room = [this] { return intake_->bytes() < options_.max_spool_bytes / 4; };
  deduplicator_ = std::make_unique<Deduplicator>(
      DeduplicatorOptions{.store = options_.store,
                          .clock = options_.clock,
                          .limits = claims,
                          .sealer = sealer_.get(),
                          .spool_has_room = has_room},
      [this](std::vector<KeptRequest> kept) { packer_->Add(std::move(kept)); });
  intake_->SetBeforeTrim(options_.before_trim);
  sender_ = std::make_unique<Sender>(
      SenderOptions{.store = options_.store,
                    .outbox = outbox_.get(),
                    .clock = options_.clock,
                    .dc = options_.dc,
                    .limits = {.max_puts = options_.max_in_flight,
                               .stale = {.percent = options_.stale_percent}},
                    .max_age = options_.max_backlog_age,
                    .max_chunk_bytes_of = options_.max_chunk_bytes_of},
      [this](SenderRequests requests) { packer_->Handle(std::move(requests)); });
  packer_ = std::make_unique<Packer>(
      PackerOptions{
          .clock = options_.clock,
          .batcher = {.max_chunk_bytes = options_.max_chunk_bytes, .lateness = options_.lateness},
          .encoder = {.clock = options_.clock,
                      .dc = options_.dc,
                      .cell = options_.cell,
                      .max_chunk_bytes = options_.max_chunk_bytes,
                      .max_chunk_bytes_of = options_.max_chunk_bytes_of,
                      .dictionaries = options_.dictionaries},
          .free_bytes = [this] { return SharedFreeBytes(); }},
      PackerParts{.intake = intake_.get(),
                  .outbox = outbox_.get(),
                  .numbers = numbers_.get(),
                  .dead_letters = dead_letters_.get(),
                  .sender = sender_.get(),
                  .deduplicator = deduplicator_.get(),
                  .watch = &watch_,
                  .copier = copier_.get(),
                  .archive = options_.archive,
                  .write_errors = &outbox_errors_,
                  .sealer = sealer_.get()},
      std::move(recovery),
      [this](std::string_view tenant, std::size_t bytes) { counts_.Release(tenant, bytes); });
}

Status SpoolPipeline::Recover() {
  RETURN_IF_ERROR(OpenDirectory());
  if (options_.copies) {
    copier_ = std::make_unique<SpoolCopier>(*options_.copies, options_.clock);
  }
  ASSIGN_OR_RETURN(ChunkNumbers numbers, ChunkNumbers::Open(options_.files, options_.directory,
                                                            options_.writer, RandomSeed()));
  numbers_ = std::make_unique<ChunkNumbers>(std::move(numbers));
  spool_id_ = numbers_->writer();
  if (options_.seals) RETURN_IF_ERROR(MakeSealer());
  IntakeRecovery intake;
  OutboxRecovery outbox;
  RETURN_IF_ERROR(OpenLogs(&intake, &outbox));
  MakeParts(std::move(intake));
  recovered_chunks_ = outbox_->waiting();
  std::vector<SenderChunk> chunks;
  for (WaitingChunk& waiting : outbox.waiting) chunks.push_back({.waiting = std::move(waiting)});
  sender_->Add(std::move(chunks));
  if (sealer_) {
    for (const std::string& bucket : outbox.buckets) sealer_->Announce(bucket);
    sealer_->Start(outbox_.get());
  }
  deduplicator_->Start();
  Then([this] {
    sender_->Start();
    packer_->Start();
  });
  if (copier_) copier_->Start();
  intake_->Start();
  return OkStatus();
}

SpoolUse SpoolPipeline::Used() const {
  const std::uint64_t archived = options_.archive == nullptr ? 0 : options_.archive->bytes();
  const std::uint64_t logs = intake_->bytes() + outbox_->bytes() + dead_letters_->bytes();
  return {.bytes = logs + archived + unwritten_, .chunks = outbox_->waiting()};
}

// A single tenant's finished chunks are in no other tenant's way.
std::uint64_t SpoolPipeline::SharedFreeBytes() const {
  if (!options_.is_shared()) return std::numeric_limits<std::uint64_t>::max();
  return options_.max_spool_bytes - std::min(options_.max_spool_bytes, Used().bytes);
}

// What would not fit is refused before anything is copied.
Status SpoolPipeline::CheckSpace(std::string_view tenant, std::uint64_t bytes) {
  const SpoolUse used = Used();
  Status status;
  if (shares_.IsNearlyFull(used) && options_.is_shared()) {
    SpoolUse held = outbox_->WaitingOf(tenant);
    held.bytes += counts_.WaitingOf(tenant);
    status = shares_.Admit(tenant, held, used, options_.clock->Now());
  }
  if (used.bytes + bytes > options_.max_spool_bytes || used.chunks >= kMaxBacklogChunks) {
    status = ResourceExhausted("the spool is full: {} bytes, {} chunks", used.bytes, used.chunks);
  }
  full_ = !status.ok();
  return status;
}

Status SpoolPipeline::Admit(const IntakeRequest& request) {
  if (draining_) return Unavailable("the collector is stopping");
  RETURN_IF_ERROR(packer_->failure());
  RETURN_IF_ERROR(CheckRequest(request, options_.MaxValueBytes()));
  return CheckSpace(request.tenant, 0);
}

void SpoolPipeline::Keep(const IntakeRequest& request, std::function<void(Status)> done) {
  Status status = Admit(request);
  Bytes value;
  if (status.ok()) {
    value = EncodeRequest(request);
    if (value.size() > kMaxRecordValueBytes) {
      status = InvalidArgument("cannot spool a request of {} bytes, at most {} are allowed",
                               value.size(), kMaxRecordValueBytes);
    }
  }
  if (status.ok()) status = CheckSpace(request.tenant, value.size());
  if (!status.ok()) {
    counts_.CountRefused(request.tenant);
    return done(status);
  }
  if (status = Reserve(request, value.size()); !status.ok()) return done(status);

  PendingRequest pending{.tenant = std::string(request.tenant),
                         .bytes = value.size(),
                         .events = request.events.size(),
                         .level = request.ack.level,
                         .deadline = options_.clock->Now() + request.ack.timeout,
                         .done = std::move(done)};
  for (const PreparedEvent& event : request.events) pending.json_bytes += event.json.size();
  unwritten_ += pending.bytes;
  std::shared_ptr<EventClaims> claims = ClaimsOf(request);
  if (claims != nullptr && pending.level == AckLevel::kStored) {
    claims->patience = kAwaitedTries * request.ack.timeout;
  }
  pending.claims = claims;
  if (sealer_) TellSealer(request, &pending);
  intake_->Keep(std::move(value), request.events.size(), std::move(claims),
                [this, pending = std::move(pending)](const Status& kept, std::uint64_t number) {
                  HandleKept(pending, kept, number);
                });
}

void SpoolPipeline::TellSealer(const IntakeRequest& request, PendingRequest* pending) {
  pending->arrival = sealer_->Begin(request);
  if (!pending->arrival.has_new_bucket || !request.ack.awaits_announcement) return;
  pending->done = [this, done = std::move(pending->done)](const Status& status) {
    sealer_->AfterAnnouncements([done, status] { done(status); });
  };
}

// A long backlog needs memory of its own, so requests get less then.
std::uint64_t SpoolPipeline::MaxWaitingBytes() const {
  constexpr std::uint64_t kBesideBacklog = std::uint64_t{64} << 20;
  if (outbox_->waiting() <= options_.window.chunks) return options_.max_waiting_bytes;
  return std::min(options_.max_waiting_bytes, kBesideBacklog);
}

// Memory for what waits.
Status SpoolPipeline::Reserve(const IntakeRequest& request, std::size_t bytes) {
  RETURN_IF_ERROR(counts_.Reserve(request.tenant, bytes, MaxWaitingBytes()));
  const Status reserved = ReserveAck(request.ack.level, request.events.size());
  if (!reserved.ok()) {
    counts_.Release(request.tenant, bytes);
    counts_.CountRefused(request.tenant);
  }
  return reserved;
}

// For an answer that waits for more than this disk.
Status SpoolPipeline::ReserveAck(AckLevel level, std::size_t events) {
  switch (level) {
    case AckLevel::kLocal:
      return OkStatus();
    case AckLevel::kReplicated:
      if (copier_ != nullptr) return copier_->Reserve();
      return Unavailable("this collector has no peers that keep copies ([replica])");
    case AckLevel::kStored:
      return watch_.Reserve(events);
  }
  return Internal("unknown acknowledgement level");
}

void SpoolPipeline::UnreserveAck(AckLevel level, std::size_t events) {
  if (level == AckLevel::kReplicated) copier_->Unreserve();
  if (level == AckLevel::kStored) watch_.Unreserve(events);
}

void SpoolPipeline::HandleKept(const PendingRequest& request, const Status& kept,
                               std::uint64_t number) {
  unwritten_ -= request.bytes;
  if (!draining_) intake_errors_.Add(kept, options_.clock->Now());
  if (sealer_) {
    kept.ok() ? sealer_->HandleKept(request.arrival, number) : sealer_->End(request.arrival);
  }
  if (!kept.ok()) {
    UnreserveAck(request.level, request.events);
    counts_.Release(request.tenant, request.bytes);
    counts_.CountRefused(request.tenant);
    full_ = kept.code() == StatusCode::kResourceExhausted;
    return request.done(kept);
  }
  counts_.CountAccepted(request.tenant, request.events, request.json_bytes);
  if (request.level == AckLevel::kLocal) return request.done(kept);
  if (request.level == AckLevel::kReplicated) return copier_->Await(request.deadline, request.done);
  watch_.Watch({.number = number,
                .events = request.events,
                .claims = request.claims,
                .deadline = request.deadline,
                .done = request.done});
}

Status SpoolPipeline::AdmitChunk(const PackedChunk& chunk) {
  if (draining_) return Unavailable("the collector is stopping");
  RETURN_IF_ERROR(packer_->failure());
  if (chunk.info.key.dc != options_.dc) {
    return InvalidArgument(
        "the chunk's key has dc '{}': this collector accepts only chunks of dc '{}'",
        chunk.info.key.dc, options_.dc);
  }
  if (chunk.value.size() > options_.MaxValueBytes()) {
    return InvalidArgument("cannot accept a chunk of {} bytes, at most {} are allowed",
                           chunk.value.size(), options_.MaxValueBytes());
  }
  RETURN_IF_ERROR(CheckSpace(chunk.tenant, chunk.value.size()));
  RETURN_IF_ERROR(counts_.Reserve(chunk.tenant, chunk.value.size(), MaxWaitingBytes()));
  const Status reserved = ReserveAck(chunk.ack.level, 1);
  if (!reserved.ok()) counts_.Release(chunk.tenant, chunk.value.size());
  return reserved;
}

void SpoolPipeline::KeepChunk(const PackedChunk& chunk, std::function<void(Status)> done) {
  if (const Status status = AdmitChunk(chunk); !status.ok()) {
    counts_.CountRefused(chunk.tenant);
    return done(status);
  }
  ReadyChunk ready;
  ready.chunk = {.chunk = {.tenant = std::string(chunk.tenant),
                           .bucket = std::string(chunk.bucket),
                           .info = chunk.info,
                           .created = WallSeconds(options_.clock->WallNow())},
                 .value = chunk.value};
  const Instant deadline = options_.clock->Now() + chunk.ack.timeout;
  if (chunk.ack.level == AckLevel::kStored) ready.stored_by = deadline;
  if (chunk.ack.level == AckLevel::kReplicated) ready.copied_by = deadline;
  const Sealer::Arrival arrival = sealer_ ? sealer_->Begin(chunk) : Sealer::Arrival();
  ready.done = [this, tenant = std::string(chunk.tenant), info = chunk.info, arrival,
                done = std::move(done)](const Status& kept) {
    if (sealer_) sealer_->End(arrival);
    counts_.Release(tenant, info.value_bytes);
    if (kept.ok()) {
      counts_.CountAccepted(tenant, info.events, info.raw_bytes);
    } else {
      counts_.CountRefused(tenant);
    }
    done(kept);
  };
  packer_->AddReady(std::move(ready));
}

void SpoolPipeline::AwaitRoom(std::string_view tenant) {
  constexpr std::uint64_t kFewBytes = std::uint64_t{8} << 20;
  counts_.AwaitAtMost(tenant, kFewBytes, std::chrono::seconds(5));
}

Status SpoolPipeline::Drain(Duration grace) {
  draining_ = true;
  intake_->Stop();
  if (copier_ != nullptr && !copier_->WaitUntilPassed(grace)) {
    return DeadlineExceeded(
        "some events wait to be copied to another collector: they stay in the spool");
  }
  const bool checked = deduplicator_->WaitUntilIdle(grace);
  RETURN_IF_ERROR(packer_->Drain(checked ? grace : std::min(grace, options_.claims.deadline)));
  if (!checked)
    return DeadlineExceeded(
        "some events wait for the check for duplicates: they stay in the spool");
  intake_->TrimStopped();
  packer_->TrimAll();
  if (copier_ != nullptr) copier_->Flush(std::min(grace, kLastCopies));
  return intake_->failure();
}

PipelineStats SpoolPipeline::stats() const {
  PipelineStats stats;
  counts_.AddTo(&stats);
  stats.intake_bytes = intake_->bytes();
  stats.outbox_bytes = outbox_->bytes();
  stats.dead_letter_bytes = dead_letters_->bytes();
  stats.dead_letters_need_dictionary = dead_letters_->needs_dictionary();
  if (options_.archive != nullptr) stats.archive_bytes = options_.archive->bytes();
  stats.unpacked_events = intake_->uncovered();
  const SenderStats sent = sender_->stats();
  const std::uint64_t now = WallSeconds(options_.clock->WallNow());
  stats.oldest = std::chrono::seconds(now - std::min(now, outbox_->OldestCreated().value_or(now)));
  stats.chunks_waiting = outbox_->waiting();
  stats.spool_id = spool_id_;
  if (sealer_) stats.writer = sealer_->writer();
  stats.write_error = intake_errors_.Current(options_.clock->Now());
  stats.write_error.Update(outbox_errors_.Current(options_.clock->Now()));
  stats.is_full =
      stats.spool_bytes() >= options_.max_spool_bytes || stats.chunks_waiting >= kMaxBacklogChunks;
  stats.crowding = shares_.Refused(options_.clock->Now());
  stats.live_chunks_sent = sent.live_chunks;
  stats.live_bytes_sent = sent.live_bytes;
  stats.stale_chunks_sent = sent.stale_chunks;
  stats.stale_bytes_sent = sent.stale_bytes;
  stats.chunks_committed = sent.chunks_committed;
  stats.events_committed = sent.events_committed;
  stats.commits = sent.commits;
  stats.failures = sent.failures;
  stats.trouble = sent.trouble;
  stats.troubled = sent.troubled;
  stats.refusal = sent.refusal;
  stats.recent_failure = sent.recent_failure;
  stats.requests_watched = watch_.requests();
  stats.deduplicated = deduplicator_->stats();
  if (stats.oldest >= kOverdueAfter) {
    stats.overdue = outbox_->CountCreatedUpTo(now - kOverdueAfter / std::chrono::seconds(1));
  }
  if (stats.deduplicated.overdue >= kOverdueAfter) {
    stats.overdue += stats.deduplicated.waiting_requests;
  }
  stats.oldest = std::max<Duration>(stats.oldest, stats.deduplicated.overdue);
  const PackerStats packed = packer_->stats();
  stats.repeats = packed.repeats;
  if (copier_ != nullptr) stats.copies = copier_->stats();
  stats.renumbered = packed.renumbered;
  stats.dictionaries = packed.dictionaries.dictionaries;
  stats.dictionary_failures = packed.dictionaries.failures;
  stats.dictionary_chunks = packed.dictionaries.chunks;
  stats.dictionary_events = packed.dictionaries.events;
  stats.dead_letters = dead_letters_->letters();
  stats.dead_letter_events = dead_letters_->events();
  stats.recovered_requests = packed.recovered_requests;
  stats.recovered_chunks = recovered_chunks_;
  stats.damaged = damaged_ + packed.damaged + dead_letters_->lost();
  stats.failure = intake_->failure();
  if (stats.failure.ok()) stats.failure = packer_->failure();
  return stats;
}

}  // namespace

StatusOr<std::unique_ptr<Pipeline>> Pipeline::Open(PipelineOptions options) {
  RETURN_IF_ERROR(Validate(options));
  auto pipeline = std::make_unique<SpoolPipeline>(std::move(options));
  RETURN_IF_ERROR(pipeline->Recover());
  return pipeline;
}

}  // namespace carillon
