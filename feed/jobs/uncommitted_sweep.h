#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "feed/jobs/job_host.h"

namespace carillon {

// Removes the chunks of a deletion that were put and never committed. No list has them, but a get
// by their key returns them. Design: docs/design/0015-removal.md.
//
// A chunk that is committed within kCommitTime of its discovery stays, as a later write does. A
// chunk that also has other events goes only when no writer can still commit it (HaveWritersSent),
// and stays inside an open loss, where a refill may need its key.
//
// Threads: one caller at a time. Cost: each node lists its keys of the range. Memory: 8 bytes for
// each chunk of one hour.
class UncommittedSweep {
 public:
  static constexpr Duration kCommitTime = std::chrono::seconds(2);

  // `host` outlives it.
  UncommittedSweep(JobHost* host, DeletionRequest request);

  // Examines one hour, or removes what it has found. True: all is done. After an error, call it
  // again.
  StatusOr<bool> Step();
  // For whom the last Step has waited. Empty: for nobody.
  const std::string& waits_for() const { return waits_for_; }

 private:
  Status ExamineHour(std::uint64_t hour);
  Status SortByContent(const std::set<ChunkKey>& keys);
  Status DropCommitted(std::set<ChunkKey>* keys);
  Status RemoveShared();

  JobHost* const host_;
  BucketStore* const store_;
  const DeletionRequest request_;
  std::optional<std::deque<std::uint64_t>> hours_;  // that are left; nullopt: not listed yet
  std::set<ChunkKey> whole_;                        // with nothing but events to delete
  std::set<ChunkKey> shared_;                       // with other events too
  Instant found_at_;                                // the last of them
  Epoch found_in_;                                  // the same, by the wall clock
  std::string waits_for_;
};

}  // namespace carillon
