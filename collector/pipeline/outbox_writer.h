#pragma once

#include <atomic>
#include <cstdint>
#include <vector>

#include "base/status.h"
#include "base/time/clock.h"
#include "collector/pipeline/chunk_numbers.h"
#include "collector/pipeline/outbox_log.h"

namespace carillon {

// A chunk that was just written to the outbox, the spool's log of chunks to send.
struct WrittenChunk {
  WaitingChunk waiting;
  SharedBytes value;
  std::vector<CoveredEvent> covered;
  Instant commit_at;
};
struct OutboxWrite {
  std::vector<CoveredEvent> dropped;  // ascending; on the disk, too
  std::vector<WrittenChunk> chunks;
  Status failure = {};  // not OK: nothing was written, and the write must be retried
};

// Gives chunks their numbers and writes them to the outbox, the spool's log of chunks to send. It
// also records there which events were dropped, so that a restart does not process them again.
//
//   Add, Drop --> held --Write--> on the disk
//                   \--cannot be written--> held, and tried again a second later
//
// Threads: one caller at a time; any thread may call renumbered(). Memory: the held chunks.
class OutboxWriter {
 public:
  // All three arguments must outlive this object.
  OutboxWriter(OutboxLog* outbox, ChunkNumbers* numbers, const Clock* clock)
      : outbox_(outbox), numbers_(numbers), clock_(clock) {}

  // `commit_at`: when the chunks are to be committed.
  void Add(std::vector<NewChunk> chunks, Instant commit_at);
  void Drop(const std::vector<CoveredEvent>& events);

  // Writes all held chunks and dropped events in one batch. Without a chunk, dropped events are
  // written only if `also_dropped_alone`. Returns what was written, which is nothing if the write
  // must be retried. An error means that the outbox is broken.
  StatusOr<OutboxWrite> Write(bool also_dropped_alone);

  bool has_chunks() const { return !chunks_.empty(); }
  bool has_dropped() const { return !dropped_.empty(); }
  // If has_chunks(): the earliest time at which Write needs to be called.
  Instant retry_at() const { return retry_at_; }

  // Gives a chunk in the outbox a new number, because another chunk already has its key. Errors:
  // those of ChunkNumbers and OutboxLog.
  StatusOr<WaitingChunk> Renumber(OutboxId id);
  std::uint64_t renumbered() const { return renumbered_; }

 private:
  StatusOr<std::vector<WaitingChunk>> Append();

  OutboxLog* const outbox_;
  ChunkNumbers* const numbers_;
  const Clock* const clock_;
  std::vector<NewChunk> chunks_;
  std::vector<Instant> commit_at_;  // parallel to chunks_
  std::vector<CoveredEvent> dropped_;
  Instant retry_at_{};
  std::atomic<std::uint64_t> renumbered_{0};
};

}  // namespace carillon
