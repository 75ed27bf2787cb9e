#pragma once

#include <atomic>
#include <mutex>
#include <optional>

#include "feed/scheduler.h"
#include "server/query/columns/column_builder.h"
#include "server/query/columns/column_files.h"
#include "server/query/columns/column_upkeep.h"
#include "server/query/run/query_run.h"

namespace carillon {

// Makes column files from the chunks whose primary this node is. ColumnUpkeep decides which work is
// due. One background task, with a larger share than queries, does the urgent work: it removes
// files, clears them of deleted events, and adds the new chunks of buckets that are being queried.
// It passes all other updates, one at a time, to another thread. That has a small share, unless
// queries lack the columns that it builds.
class ColumnKeeper {
 public:
  struct Options {
    std::uint64_t percent = 0;          // the share of the disks that column files may take
    SpaceGuard::Rules disk_limit = {};  // at which events are refused or removed
    std::size_t threads = 1;
  };

  // All of `parts`, `store`, and `files` outlive it.
  ColumnKeeper(const NodeContext& parts, const Store* store, ColumnFiles* files,
               const Options& options);
  ~ColumnKeeper() { Stop(); }
  // Requires: the node has started.
  void Start();
  void Stop();

  // The age in seconds of the oldest change in this node's store that its column files do not
  // reflect yet, or of the oldest need of a query for a further column. Any thread may call it.
  std::uint64_t LagSeconds() const;
  // The hours whose column files do not fit on the disks. Any thread may call it.
  std::size_t hours_without_room() const { return hours_without_room_; }

 private:
  // A step of ColumnUpkeep that updates an hour's files, and its result once it has run.
  struct Look {
    ColumnUpkeep::Step step;
    Digest state;
    std::uint64_t began = 0;
    ColumnUpkeep::Look result = {};
  };

  Duration Step();
  void ReadHours();
  StatusOr<ColumnUpkeep::Hours> ListHours();
  StatusOr<bool> IsTooSmall(const HourName& hour, const std::vector<PartitionId>& partitions) const;
  StatusOr<Digest> SumOfStore() const;
  void Tidy();
  void KnowFiles();
  ColumnBuilder BuilderIn(TaskLane lane);
  bool IsUrgent(const ColumnUpkeep::Step& step) const;
  void NoteAwaited(std::uint64_t now);
  bool KeepNext();
  void StartSlowLook(const ColumnUpkeep::Step& step);
  void EndSlowLook();
  Look Run(Look look, ColumnBuilder* builder);
  std::uint64_t Now() const { return WallSeconds(parts_.clock->WallNow()); }

  const NodeContext parts_;
  const Store* const store_;
  ColumnFiles* const files_;
  const Options options_;
  ColumnUpkeep upkeep_;
  ColumnUpkeep::Hours small_hours_;  // too small for a file, and so unknown to upkeep_
  bool knows_hours_ = false;
  Instant tidied_at_{};
  Instant rests_until_{};                // ReadHours does not read the hours again before this
  std::uint64_t hours_valid_until_ = 0;  // at this second it reads them even if nothing has changed
  StateVersion version_;                 // of the cluster state at the last reading
  Digest listed_sum_;                    // of all digests then
  // The store's counters when ReadHours last read the stored hours: bytes ever written, and removed
  // chunks by bucket.
  std::uint64_t written_ = 0;
  std::map<std::string, std::uint64_t> removed_;
  std::atomic<std::uint64_t> waiting_since_{0};  // 0: nothing waits
  std::map<HourName, std::uint64_t> awaited_;    // since when queries have lacked a column of each
  std::atomic<std::size_t> hours_without_room_{0};
  bool has_slow_look_ = false;
  bool has_busy_hour_ = false;
  std::uint64_t idle_until_ = 0;  // no step is due before this second; any change resets it
  std::mutex mutex_;              // guards the next two
  TaskGroup::TaskId task_;
  std::optional<Look> ended_slow_look_;
  TaskGroup tasks_;
  ColumnBuilder urgent_builder_;
  ColumnBuilder awaited_builder_;
  ColumnBuilder slow_builder_;
};

}  // namespace carillon
