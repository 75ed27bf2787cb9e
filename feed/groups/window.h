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

// The id of a batch. "7-1428415040-3" is the third batch of the window that begins at that second,
// in generation 7 of the group. It becomes "7-1428415040-3.1" when chunks are removed from the
// batch, so an id is never reused for other events. Number 0 is the report of a window's files.
struct BatchId {
  std::uint64_t generation = 0;
  std::uint64_t window = 0;
  std::uint32_t number = 0;
  std::uint32_t revision = 0;
  friend auto operator<=>(const BatchId&, const BatchId&) = default;
};
std::string ToString(const BatchId& id);
// INVALID_ARGUMENT: not what ToString writes.
StatusOr<BatchId> ParseBatchId(std::string_view text);

// The chunks that one member gets at once. A batch is stored before its first delivery, so every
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
  std::string result;  // from the member that finished the batch
};

// A group's finished and open batches in one window of time. Pure. One caller at a time.
class GroupWindow {
 public:
  explicit GroupWindow(std::uint64_t start) : start_(start) {}

  const std::vector<GroupBatch>& batches() const { return batches_; }
  // The window's batches have been compared with the bucket for all seconds before this one.
  std::uint64_t end() const { return end_; }

  // Compares the chunks that are listed in the window up to `limit`, sorted by time, with the
  // chunks of the existing batches. Makes batches for new chunks, and for known chunks that are in
  // `removed`. A known chunk that is merely not listed has expired, and stays. Chunks before
  // `on_time` are late. False: nothing differs.
  bool Compare(const Group& group, Epoch limit, const std::vector<ChunkInfo>& listed,
               const std::vector<ChunkKey>& removed, Epoch on_time);

  // Whether a batch has one of the chunks in `removed`, and no later batch retracts that chunk.
  bool HasAnyOf(const std::vector<ChunkKey>& removed) const;

  BatchId IdOf(const Group& group, const GroupBatch& batch) const {
    return {.generation = group.generation,
            .window = start_,
            .number = batch.number,
            .revision = batch.revision};
  }

  // Whether the batch may be delivered now. A batch that retracts chunks waits until the batches
  // that delivered them are done, so that nobody stores their events afterwards.
  bool IsReady(const GroupBatch& batch) const;
  // The chunks that hold the batch's events now: a removed chunk is replaced by its remainder.
  std::vector<std::string> RemainingChunks(const GroupBatch& batch) const;
  // Makes a new batch of the remainders of the batch's removed chunks, for a member that may have
  // skipped those. Both functions require that the batch exists, or that `id` is that of a report.
  void RepeatRemainders(const BatchId& id);
  // The seconds of the batch's chunks. nullopt: it has none, or it retracts others.
  std::optional<EpochRange> SecondsOf(const BatchId& id) const;

  // Marks a batch as done. False: there is no such batch, or it has changed.
  // Requires: the id is of the group's generation, and of this window.
  bool Finish(const BatchId& id, std::string result);
  // Whether an export must write the window's report (its manifest file): all files are done, and
  // the last report does not cover their current results.
  bool IsReportDue(const Group& group) const;
  // The digest of the results in a report. Finish expects it as the report's result.
  std::string ResultsDigest() const;
  // Whether any batch or report is open, and whether the one with `id` is.
  bool HasOpen(const Group& group) const;
  bool IsOpen(const Group& group, const BatchId& id) const;

  // The first line has the window, and each unfinished batch has a line of its own. So the number
  // of lines shows whether work is left.
  std::string Encode() const;
  // DATA_LOSS: not what Encode wrote.
  static StatusOr<GroupWindow> Decode(std::string_view lines);

 private:
  using Chunks = std::vector<const ChunkInfo*>;
  std::set<std::string> CurrentChunks() const;
  GroupBatch* NewBatch(bool is_late);
  void Add(const Group& group, const Chunks& fresh, Epoch on_time);
  void MakeFilesAgain(const std::vector<std::string>& gone, Chunks* fresh);
  void Remove(const Group& group, const std::vector<std::string>& gone, Chunks* fresh);

  std::uint64_t start_;
  std::uint64_t end_ = 0;
  std::vector<GroupBatch> batches_;  // by number
  std::string reported_;             // ResultsDigest() of the last report
};

}  // namespace carillon
