#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/status.h"
#include "collector/pipeline/outbox_window.h"
#include "collector/pipeline/spool_log.h"
#include "collector/pipeline/spool_shares.h"

namespace carillon {

// Names a chunk of the outbox as long as this process lives: the number of the first record that
// it read or wrote of it.
using OutboxId = Id<struct OutboxTag, std::uint64_t>;

struct NewChunk {
  OutboxChunk chunk;
  std::vector<CoveredEvent> covered;  // ascending
  SharedBytes value;
};
struct WaitingChunk {
  OutboxId id;
  std::shared_ptr<const OutboxChunk> chunk;  // null: it is parked, and Load returns it later
  bool postponed = false;                    // it was passed to Postpone before
};
// The result of one OutboxLog::Load.
struct LoadedChunks {
  std::vector<WaitingChunk> chunks;
  std::vector<OutboxId> lost;  // their records are damaged, so they no longer wait
  bool more = false;           // another call may load more at once
  Status failure;              // of the disk; the chunks concerned stay parked
};

// What the outbox said when it was opened.
struct OutboxRecovery {
  std::vector<WaitingChunk> waiting;  // not known to be committed: those of a first Load
  // In a chunk, or dropped: ascending, each once; only of requests that may be there.
  std::vector<CoveredEvent> covered;
  std::vector<CoveredEvent> dropped;  // of these: those that were dropped; ascending
  std::uint64_t next_request = 1;     // above all requests that any record names
  std::set<std::string> buckets;      // of the chunks, whether they wait or not
};

// The log of chunks: each is on the disk, always with the same bytes and key, before it is sent.
//
//   Append --> waiting --Done--> done --its segment is the oldest, all done, and the intake has
//                                       nothing more that it covers--> gone
//
// Which events of the intake a chunk holds must be known as long as the intake has any of them:
// else they would be batched again. So a segment stays for that, too. Since segments go oldest
// first, a chunk that waits for long would keep all that came after it: while more than
// kSpareFactor times of what waits is on the disk, waiting chunks of the oldest segment are written
// once more at the end. In a nearly full spool that begins sooner, when finished chunks take more
// space than is free.
//
// A waiting chunk is loaded or parked, as OutboxWindow decides. Functions that take an OutboxId
// know only loaded chunks.
//
// Threads: one caller at a time, but for those marked "any thread". Memory: about 400 bytes for a
// loaded chunk, and 10 for a parked one.
class OutboxLog {
 public:
  static constexpr std::uint64_t kSpareFactor = 3;
  static constexpr std::uint64_t kLoadBytes = std::uint64_t{4} << 20;

  // `first_request`: the intake has no request below it.
  // Errors: as SpoolLog::Open.
  static StatusOr<std::unique_ptr<OutboxLog>> Open(SpoolLogOptions options,
                                                   std::uint64_t first_request,
                                                   OutboxRecovery* recovery,
                                                   WindowLimits limits = {});

  // Writes the chunks, which events are dropped, and what was told to Done before, in one batch,
  // the chunks last; one fdatasync. Requires: `dropped` ascends strictly. Errors: as
  // SpoolLog::Append; nothing has changed then.
  StatusOr<std::vector<WaitingChunk>> Append(std::span<const NewChunk> chunks,
                                             const std::vector<CoveredEvent>& dropped = {});
  // Loads parked chunks for which there is room. Cost: reads about kLoadBytes at most.
  LoadedChunks Load();
  // Parks a chunk that cannot be sent for a long time, so that it leaves its room to other chunks.
  void Postpone(OutboxId id);
  // The chunk is committed, though it may have to stay for the archive: it holds back no seal.
  void HandleCommitted(OutboxId id);
  // The chunk is committed, or a dead letter: it need not be sent any more. Remembered at once; on
  // the disk with the next Append or Flush. If a crash comes first it is sent again.
  // A second word on one chunk changes nothing.
  void Done(OutboxId id);
  // The number in the chunk's key. NOT_FOUND: it does not wait.
  StatusOr<std::uint64_t> NumberOf(OutboxId id) const;
  // Requires: the chunk waits. Writes it under another number; returns it with its new key.
  StatusOr<WaitingChunk> Renumber(OutboxId id, std::uint64_t number);
  // Requires: the chunk waits. Appends `parts`, which have its events, and is done with the chunk.
  // Errors: as Append.
  StatusOr<std::vector<WaitingChunk>> Replace(OutboxId id, std::span<NewChunk> parts);

  // Writes what waits to be written, and marks the end of the log as being on the disk.
  Status Flush();
  bool needs_flush() const { return !done_.empty(); }
  // Begins another segment if the only one covers events, so that Trim can remove these. A backlog
  // keeps its first segment, so it does not become many small files.
  Status EndOnlySegment();
  // Removes what may go, now that the intake has no request below `first_request`; writes old
  // waiting chunks again when it is time. Seals the active segment when `all`.
  // `free_bytes`: of the spool, if finished chunks must not fill it.
  Status Trim(std::uint64_t first_request, bool all,
              std::uint64_t free_bytes = std::numeric_limits<std::uint64_t>::max());
  // The last Trim has written chunks again to free space, and the next one should follow at once.
  bool needs_trim() const { return needs_trim_; }
  // The request of the intake for which alone the oldest segment stays, after a Trim.
  std::optional<std::uint64_t> HoldingRequest() const;

  // Any thread: the whole record. DATA_LOSS: damaged. NOT_FOUND: it does not wait any more.
  StatusOr<SharedBytes> Read(OutboxId id) const;
  // Any thread: the chunk's value. Errors: as Read.
  StatusOr<SharedBytes> ReadValue(OutboxId id) const;
  // Selects the chunks of seconds after `epoch`, but no loaded chunk that came after `last`. The
  // parts of a replaced chunk came when that chunk did.
  struct After {
    Epoch epoch;
    OutboxId last = OutboxId(std::numeric_limits<std::uint64_t>::max());
  };
  // Any thread: for each bucket, the first second with a selected chunk that is not committed.
  // `after` is called with a bucket, under a lock.
  std::map<std::string, Epoch> FirstWaiting(
      const std::function<After(const std::string&)>& after) const;
  // Any thread: the records of a tenant's waiting chunks.
  SpoolUse WaitingOf(std::string_view tenant) const;
  // Any thread: no chunk has a greater id so far.
  OutboxId last_chunk() const { return OutboxId(last_chunk_); }
  // Any thread: how many chunks wait that were made up to this second, or are parked.
  std::size_t CountCreatedUpTo(std::uint64_t created) const;
  // Any thread: when the oldest chunk that is not committed was made, in seconds since 1970.
  std::optional<std::uint64_t> OldestCreated() const;
  std::uint64_t bytes() const { return log_->bytes(); }  // any thread
  std::size_t waiting() const { return waiting_; }       // any thread: loaded and parked
  bool broken() const { return log_->broken(); }
  // The number of the last record; 0: there is none.
  std::uint64_t last_number() const;
  std::uint64_t damaged() const { return damaged_ + log_->damaged(); }

 private:
  struct Slot {
    SpoolPlace place;  // of its present record
    std::shared_ptr<const OutboxChunk> chunk;
    OutboxWindow::Seat seat;
    bool committed = false;
  };
  // What is known of a segment: parallel to the log's.
  struct Usage {
    std::uint64_t first_number = 0;
    std::size_t waiting = 0;
    std::uint64_t last_request = 0;  // the greatest that it covers
  };
  using Slots = std::map<OutboxId, Slot>;

  OutboxLog(const Clock* clock, WindowLimits limits) : clock_(clock), window_(limits) {}
  Status HandleItem(SpoolItem item, std::uint64_t first_request, OutboxRecovery* recovery);
  Status HandleChunk(SpoolItem item, std::uint64_t first_request, OutboxRecovery* recovery);
  void HandleDone(const std::vector<std::uint64_t>& numbers, std::uint64_t before);
  void RemoveFinished();
  Status HandleDropped(const SpoolItem& item, std::uint64_t first_request,
                       OutboxRecovery* recovery);
  static void NoteCovered(const std::vector<CoveredEvent>& covered, std::uint64_t first_request,
                          std::uint64_t* last_request, OutboxRecovery* recovery);
  void CountSegments(OutboxRecovery* recovery);
  Usage* UsageOf(std::uint64_t number);
  OutboxId WholeOf(OutboxId id) const;
  StatusOr<std::vector<SpoolPlace>> Write(std::vector<SpoolAppend> records);
  void CountWaiting(const std::string& tenant, const SpoolPlace& place);
  void CountGone(const std::string& tenant, const SpoolPlace& place);
  Status LoadSeated(const OutboxWindow::Seated& seated, LoadedChunks* loaded);
  void Park(Slots::iterator slot, bool postponed);
  Status Rewrite(std::span<const OutboxId> ids, std::optional<std::uint64_t> number);
  Status RewriteOldest(std::uint64_t free_bytes);
  Status RewriteLoaded(std::uint64_t last_number);
  Status RewriteParked(std::uint64_t last_number);

  const Clock* const clock_;
  std::unique_ptr<SpoolLog> log_;
  std::deque<Usage> usage_;
  std::vector<std::uint64_t> done_;  // numbers of records, to be written
  std::vector<OutboxId> lost_;       // for the next Load to report
  std::atomic<std::size_t> waiting_{0};
  std::atomic<std::uint64_t> last_chunk_{0};
  std::uint64_t last_with_events_ = 0;  // of the records that this process has written
  std::uint64_t waiting_bytes_ = 0;
  std::uint64_t damaged_ = 0;
  bool needs_trim_ = false;
  // While it is opened.
  std::map<SegmentId, std::uint64_t> last_requests_;
  std::vector<std::uint64_t> finished_;  // numbers of records that are done, and still parked

  mutable std::mutex mutex_;  // guards what follows: read by any thread
  Slots slots_;               // the loaded chunks
  OutboxWindow window_;
  ParkedChunks::Chunks reading_;                          // seated, and not in slots_ yet
  std::string reading_bucket_;                            // of those
  std::map<std::string, SpoolUse, std::less<>> tenants_;  // those with a waiting chunk
  std::map<OutboxId, OutboxId> wholes_;  // of waiting parts: the chunk that first had their events
};

}  // namespace carillon
