#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <thread>
#include <vector>

#include "base/process/log_pace.h"
#include "base/status.h"
#include "base/time/clock.h"
#include "collector/copies/spool_copier.h"
#include "collector/pipeline/chunk_archive.h"
#include "collector/pipeline/chunk_batcher.h"
#include "collector/pipeline/chunk_encoder.h"
#include "collector/pipeline/chunk_numbers.h"
#include "collector/pipeline/commit_watch.h"
#include "collector/pipeline/dead_letters.h"
#include "collector/pipeline/deduplicator.h"
#include "collector/pipeline/intake_log.h"
#include "collector/pipeline/intake_replay.h"
#include "collector/pipeline/outbox_log.h"
#include "collector/pipeline/outbox_writer.h"
#include "collector/pipeline/request_batcher.h"
#include "collector/pipeline/sealer.h"
#include "collector/pipeline/sender.h"
#include "collector/pipeline/write_errors.h"

namespace carillon {

struct PackerOptions {
  const Clock* clock = nullptr;
  ChunkBatcherLimits batcher;
  ChunkEncoderOptions encoder;
  std::function<std::uint64_t()> free_bytes;  // for OutboxLog::Trim
};

// What the packer works on. All of it outlives the packer; the outbox, the numbers, and the dead
// letters are its own to write.
struct PackerParts {
  IntakeLog* intake = nullptr;
  OutboxLog* outbox = nullptr;
  ChunkNumbers* numbers = nullptr;
  DeadLetters* dead_letters = nullptr;
  Sender* sender = nullptr;
  Deduplicator* deduplicator = nullptr;
  CommitWatch* watch = nullptr;
  SpoolCopier* copier = nullptr;        // null: chunks are sent as soon as they are on this disk
  ChunkArchive* archive = nullptr;      // null: committed chunks leave the outbox at once
  WriteErrors* write_errors = nullptr;  // hears of the writes of chunks
  Sealer* sealer = nullptr;             // may be null
};

// A chunk that came as one. `done` hears once whether it is on the disk, or, with a `stored_by`,
// whether it is committed by then; that is reserved with the watch. With a `copied_by`: whether a
// copy has it by then; reserved with the copier.
struct ReadyChunk {
  NewChunk chunk;
  std::optional<Instant> stored_by;
  std::optional<Instant> copied_by;
  std::function<void(Status)> done;
};

struct PackerStats {
  std::uint64_t recovered_requests = 0;
  std::uint64_t renumbered = 0;  // chunks
  std::uint64_t repeats = 0;     // events that were dropped though the ring had let them pass
  std::uint64_t damaged = 0;     // requests and parked chunks that were lost
  DictionaryStats dictionaries;
};

// The one thread between the logs: durable requests in, chunks on the disk out. It also writes to
// the outbox what the sender has found out about chunks. Each job has a part of its own:
//
//   requests --RequestBatcher--> batches --ChunkEncoder--> chunks --OutboxWriter--> outbox log
//
// First it goes through what an earlier process left (IntakeReplay). Requests that claim ids go
// through the deduplicator again, a limited number at a time.
//
// Events that are dropped as duplicates are written with the next chunk, or once a second: never
// later than a chunk with an event of the same group.
//
// When the outbox cannot be written the packer takes no more requests and tries again every second.
// After a failed fdatasync it stops.
//
// Threads: any, at once.
class Packer {
 public:
  // Told, on the packer's thread, that a request of `tenant` of so many bytes is in the batcher.
  using Packed = std::function<void(std::string_view tenant, std::size_t bytes)>;

  Packer(PackerOptions options, PackerParts parts, IntakeRecovery recovery, Packed packed);
  ~Packer();  // Stop

  void Start();
  void Add(std::vector<KeptRequest> requests);
  // Its number stays. What cannot be written at once is refused (UNAVAILABLE).
  void AddReady(ReadyChunk ready);
  void Handle(SenderRequests requests);

  // Closes all batches as they come from now on, and waits until what came so far is committed or
  // buried, or for `grace`, or until it fails. Nothing may be added meanwhile.
  // DEADLINE_EXCEEDED; or failure().
  Status Drain(Duration grace);
  // After a Drain that was OK: removes what the logs need not keep.
  void TrimAll();
  void Stop();  // leaves open batches: they are in the intake

  Status failure() const;
  PackerStats stats() const;

 private:
  struct Round {
    std::vector<KeptRequest> requests;
    std::vector<ReadyChunk> ready;
    SenderRequests sender;
    bool closing = false;
  };

  void Loop();
  bool RunRound(Duration wait);
  std::optional<Round> WaitForRound(Duration wait);
  bool HasWork() const;
  Duration WaitFor() const;
  void Run(Round round);

  void RecoverIntake();
  Status Recover(IntakeReplay* replay, SpoolItem item);
  Status WaitForVerdicts(std::size_t most_bytes);
  void RecoverRequest(ReplayedRequest read, const IntakeRequest& request);

  void AddRequest(const KeptRequest& kept);
  void AddEvents(const KeptRequest& kept, const IntakeRequest& request);
  void Pack(const std::vector<EventsOfChunk>& closed);
  void Write(bool also_dropped_alone);
  void HandleWritten(const OutboxWrite& written);
  void Cover(const std::vector<CoveredEvent>& events);
  void Send(std::vector<SenderChunk> chunks);
  void Then(std::function<void()> next);

  void WriteReady(std::vector<ReadyChunk> ready);
  void AwaitReady(const ReadyChunk& one, OutboxId id);
  void RefuseReady(const Status& status);
  void RefuseOne(const ReadyChunk& one, const Status& status);

  void HandleSender(const SenderRequests& requests);
  Status Halve(OutboxId id);
  void LoadParked();
  void Archive();
  Status KeepInArchive(std::span<const OutboxId> ids);
  void Upkeep();
  void Fail(const Status& status);
  BatchTime Time() const;

  const PackerOptions options_;
  const PackerParts parts_;
  IntakeRecovery recovery_;
  const Packed packed_;

  // The thread's own.
  ChunkBatcher chunk_batcher_;
  RequestBatcher request_batcher_;
  ChunkEncoder encoder_;
  OutboxWriter writer_;
  IntakeRequest request_;       // decoded: kept for its memory
  std::size_t read_bytes_ = 0;  // of the intake, since the last round
  Instant upkeep_at_{};
  Instant segments_ended_at_ = options_.clock->Now();
  bool loads_more_ = true;  // parked chunks may have room
  LogPace load_warnings_{1, std::chrono::minutes(1)};
  std::vector<OutboxId> committed_;  // and not in the archive yet
  Instant archive_at_{};             // after a failure: not before

  std::atomic<std::uint64_t> recovered_requests_{0};
  std::atomic<std::uint64_t> damaged_{0};

  mutable std::mutex mutex_;  // guards what follows
  std::condition_variable wake_;
  std::condition_variable idle_;  // told after each round
  std::deque<KeptRequest> requests_;
  std::vector<ReadyChunk> ready_;
  SenderRequests sender_;
  std::size_t recovering_bytes_ = 0;  // of recovered requests that the deduplicator has
  bool recovered_ = false;
  bool busy_ = false;       // a round is under way
  bool unwritten_ = false;  // it has left events that are in no outbox record
  bool closing_ = false;    // batches are closed at once
  bool trim_all_ = false;   // asked for by TrimAll
  bool stopping_ = false;
  Status failure_;
  std::atomic<bool> failed_{false};  // whether failure_ is set
  std::thread thread_;
};

}  // namespace carillon
