#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/process/mailbox_thread.h"
#include "base/status.h"
#include "base/time/clock.h"
#include "collector/pipeline/chunk_store.h"
#include "collector/pipeline/outbox_log.h"
#include "collector/pipeline/send_schedule.h"

namespace carillon {

struct SenderOptions {
  ChunkStore* store = nullptr;
  const OutboxLog* outbox = nullptr;
  const Clock* clock = nullptr;
  std::string dc;
  SendLimits limits;
  Duration max_age{0};  // of a chunk, until it may be given up
  std::function<std::size_t(std::string_view bucket)> max_chunk_bytes_of = {};  // PipelineOptions
};

// A chunk that is on the disk, and loaded.
struct SenderChunk {
  WaitingChunk waiting;
  SharedBytes value;  // empty: read from the outbox when its turn comes
  Instant commit_at;
};

// What the owner of the outbox is to write.
struct SenderRequests {
  std::vector<OutboxId> done;          // committed
  std::vector<ChunkToBury> burials;    // answer with HandleBuried
  std::vector<OutboxId> renumberings;  // answer with HandleRenumbered
  std::vector<OutboxId> postponed;     // forgotten by the sender: OutboxLog::Postpone
  std::vector<OutboxId> halvings;      // too large, and not stored; answer with HandleHalved
  bool empty() const {
    return done.empty() && burials.empty() && renumberings.empty() && postponed.empty() &&
           halvings.empty();
  }
};

struct SenderStats {
  std::uint64_t live_chunks = 0;  // puts begun
  std::uint64_t live_bytes = 0;
  std::uint64_t stale_chunks = 0;
  std::uint64_t stale_bytes = 0;
  std::uint64_t commits = 0;
  std::uint64_t chunks_committed = 0;
  std::uint64_t events_committed = 0;
  std::uint64_t failures = 0;
  Status trouble;        // the store's last answer; OK: it has taken what it was given
  Duration troubled{0};  // since it last took something, if there is trouble
  // The last refusal of a chunk, while refusals repeat. Other chunks may be stored meanwhile.
  Status refusal;
  Status recent_failure;  // the last one within a minute; other chunks may be stored meanwhile
};

// The one thread that talks to the store: carries out what SendSchedule decides.
//
// Threads: any, at once. Memory: at most kMaxValueBytes of values; others are read from the outbox.
class Sender {
 public:
  static constexpr std::uint64_t kMaxValueBytes = std::uint64_t{64} << 20;

  // What the options point to outlives it. `ask` is called on the sender's thread and must not
  // block.
  Sender(SenderOptions options, std::function<void(SenderRequests)> ask);
  ~Sender();  // Stop

  void Start();
  void Add(std::vector<SenderChunk> chunks);
  void HandleBuried(OutboxId id, Status status);
  void HandleRenumbered(OutboxId id, StatusOr<WaitingChunk> renumbered);
  // OK: the outbox has the halves instead. An error counts as that of the chunk's put.
  void HandleHalved(OutboxId id, Status status);

  // From now on no commit waits for more of its second.
  void Hurry();

  SenderStats stats() const;

  // Begins nothing more. What is under way at the store is not waited for, and not heard of.
  void Stop();

 private:
  using Input = std::function<void(Sender*, const SendTime&, SendEffects*)>;
  struct Held {
    std::shared_ptr<const OutboxChunk> chunk;
    SharedBytes value;
  };

  Duration TimeToDeadline() const;
  void Loop();
  void Perform(SendEffects effects);
  void Put(const ChunkToPut& put);
  void PutValue(OutboxId id, SharedBytes value);
  void Refill(OutboxId id, const SharedBytes& value);
  void HandlePutAnswer(OutboxId id, const Status& status, const SendTime& time,
                       SendEffects* effects);
  void HandlePut(OutboxId id, const Status& status, const SendTime& time, SendEffects* effects);
  bool IsTooLarge(const OutboxChunk& chunk) const;
  void HalveUnlessStored(OutboxId id);
  void SendCommit(const CommitToSend& commit);
  void NoteAnswer(const Status& status);
  void AddNow(SenderChunk chunk, const SendTime& time);
  void DropValue(OutboxId id);
  void Forget(OutboxId id);
  SendTime Time() const;

  const SenderOptions options_;
  const std::function<void(SenderRequests)> ask_;
  // The thread's own.
  SendSchedule schedule_;
  std::map<OutboxId, Held> held_;
  std::uint64_t value_bytes_ = 0;

  mutable std::mutex mutex_;  // guards what follows
  SenderStats stats_;
  Instant troubled_since_;
  Instant failed_at_;
  Instant refused_since_;  // the first refusal of a series
  Instant refused_at_;     // its last one

  MailboxThread<Input> thread_;  // last: it uses all of the above
};

}  // namespace carillon
