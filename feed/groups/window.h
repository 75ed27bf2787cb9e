#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/model/chunk_info.h"
#include "base/status.h"
#include "feed/groups/group.h"

namespace carillon {

// The id of a batch. "7-1428415040-3" is the third batch of the time window that begins at that
// second, in generation 7 of the group. In an export, it becomes "7-1428415040-3.1" when chunks are
// removed from the batch, so an id is never reused for other events. Number 0 stands for an
// export's task of writing the window's manifest file (its "report").
struct BatchId {
  // An export gives a finished batch back under this revision, to get it again under the next one.
  static constexpr std::uint32_t kNextRevision = UINT32_MAX;

  std::uint64_t generation = 0;
  std::uint64_t window = 0;
  std::uint32_t number = 0;
  std::uint32_t revision = 0;
  friend auto operator<=>(const BatchId&, const BatchId&) = default;
};
std::string ToString(const BatchId& id);
// INVALID_ARGUMENT: not what ToString writes.
StatusOr<BatchId> ParseBatchId(std::string_view text);

// The chunks that one consumer gets at once. A batch is stored before its first delivery, so every
// delivery has the same chunks.
struct GroupBatch {
  std::uint32_t number = 0;         // in its window, from 1
  std::uint32_t revision = 0;       // of a file: how often it has lost chunks
  std::vector<std::string> chunks;  // keys, by time
  // Keys of chunks in earlier batches from which events were deleted. `chunks` has their
  // remainders: the chunks that replace them, with the events that were not deleted.
  std::vector<std::string> removed;
  std::uint64_t bytes = 0;  // of the chunks' values
  bool late = false;        // added after the rest of their time
  bool done = false;
  std::string result;      // from the member that finished the batch
  bool postponed = false;  // see BatchRetries; only while the batch is not done
};

// A group's finished and open batches in one window of time. Pure. One caller at a time.
class GroupWindow {
 public:
  explicit GroupWindow(std::uint64_t start) : start_(start) {}

  const std::vector<GroupBatch>& batches() const { return batches_; }
  // The window's batches have been compared with the bucket for all seconds before this one.
  std::uint64_t end() const { return end_; }

  // Brings the window's batches up to date with the bucket. `listed`: the bucket's chunks in the
  // window up to `limit`, sorted by time. Makes batches for new chunks, and for the deletion of
  // batched chunks that are in `removed`; in an export, a deletion gives the affected batch a new
  // revision instead. A batched chunk that is in neither list has expired, and stays in its batch,
  // unless a new chunk is its successor: it then counts as removed.
  // New chunks before `on_time` are marked as late. False: nothing differs.
  bool Compare(const Group& group, Epoch limit, const std::vector<ChunkInfo>& listed,
               const std::vector<ChunkKey>& removed, Epoch on_time);

  // The keys in the batches, without those whose deletion a batch announces.
  std::set<std::string> CurrentChunks() const;
  // Whether a batch contains one of the deleted chunks in `removed`, and no later batch tells the
  // consumers of that deletion yet.
  bool HasAnyOf(const std::vector<ChunkKey>& removed) const;

  BatchId IdOf(const Group& group, const GroupBatch& batch) const {
    return {.generation = group.generation,
            .window = start_,
            .number = batch.number,
            .revision = batch.revision};
  }

  // Whether the batch may be delivered now. A batch that announces the deletion of chunks waits
  // until the batches that delivered those chunks are done, so that no consumer stores their events
  // after it has seen the deletion.
  bool IsReady(const GroupBatch& batch) const;
  // Returns the keys of the chunks that hold the batch's events now. Where a deletion has replaced
  // a chunk, that is the new chunk with the events that were not deleted.
  std::vector<std::string> RemainingChunks(const GroupBatch& batch) const;
  // A consumer may have skipped chunks of the batch that a deletion replaced after the delivery.
  // This adds a new batch of the replacement chunks, so that their events are not lost. This and
  // SecondsOf require that the batch exists, or that id.number is 0 (an export's manifest file).
  void RepeatRemainders(const BatchId& id);
  // The time range of the batch's chunks. nullopt: it has no chunks, or it announces the deletion
  // of earlier ones.
  std::optional<EpochRange> SecondsOf(const BatchId& id) const;

  // Takes `keys` out of the open batch `id`: its consumer has skipped them, because they are lost.
  // A refill makes them new chunks again.
  void ForgetLost(const BatchId& id, const std::set<std::string>& keys);

  // The oldest second in the batches whose events no consumer has finished yet.
  std::optional<Epoch> OldestUndelivered() const;

  // Requires: `id` is an open batch of this window, and not an export's manifest file.
  void Postpone(const BatchId& id) { batches_[id.number - 1].postponed = true; }

  // Marks the batch `id` as done, and records the consumer's `result`. False: there is no such
  // batch, or its revision is not that of `id`. Requires: `id` belongs to this time window, and has
  // the same `generation` as the consumer group.
  bool Finish(const BatchId& id, std::string result);
  // Opens the finished batch `number` of an export again, with a new revision. An open batch stays
  // as it is. Number 0 makes a check due, unless anything is open. False: there is no such batch,
  // or no check has become due.
  bool Revise(const Group& group, std::uint32_t number);
  // Whether the due report is only a *check*: the manifest file is current, and the export must
  // search the window's files for deleted events that the cluster no longer shows.
  bool IsCheckDue() const;
  // Whether an export must write the window's report (its manifest file): all files are done, and
  // the last report does not cover their current results.
  bool IsReportDue(const Group& group) const;
  // Returns a digest of the results that consumers have returned for the window's batches. When an
  // export has written the window's manifest file, pass this digest to Finish as the result.
  std::string ResultsDigest() const;
  // Whether any batch, or an export's manifest file, is still to be done; and whether the one with
  // `id` is.
  bool HasOpen(const Group& group) const;
  bool IsOpen(const Group& group, const BatchId& id) const;

  // Encodes the window as lines of JSON. The first line has the window's start, its end(), and the
  // finished batches. Each unfinished batch has a line of its own, so the number of lines shows
  // whether work is left.
  std::string Encode() const;
  // DATA_LOSS: not what Encode wrote.
  static StatusOr<GroupWindow> Decode(std::string_view lines);

 private:
  using Chunks = std::vector<const ChunkInfo*>;
  GroupBatch* NewBatch(bool is_late);
  void Add(const Group& group, const Chunks& fresh, Epoch on_time);
  void MakeFilesAgain(const std::vector<std::string>& gone, Chunks* fresh);
  void Remove(const Group& group, const std::vector<std::string>& gone, Chunks* fresh);

  std::uint64_t start_;
  std::uint64_t end_ = 0;
  std::vector<GroupBatch> batches_;  // by number
  std::string reported_;             // ResultsDigest() of the last report; "?" follows for a check
};

}  // namespace carillon
