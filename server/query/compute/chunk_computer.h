#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "base/process/compute_turns.h"
#include "feed/bucket_store.h"
#include "query/compute.h"
#include "server/query/compute/compute_messages.h"
#include "server/query/compute/partial_cache.h"
#include "server/query/compute/read_watch.h"
#include "server/shell/node_loop.h"
#include "storage/store.h"

namespace carillon {

class ColumnFiles;

// Set when the client cancels or disconnects.
using CancelFlag = std::shared_ptr<std::atomic<bool>>;

// The work that one node does for a query: running its innermost SELECT over the given chunks.
struct ComputeTask {
  std::shared_ptr<const sql::Query> query;  // the whole query, which owns the innermost SELECT
  std::string bucket;
  std::vector<ChunkInfo> chunks;  // by epoch
  std::int64_t now_us = 0;        // the query's now()
  // The limits for each thread that works on this task. These threads call `limits.poll`
  // concurrently, and an error from it ends the task.
  sql::Limits limits;
  std::vector<AskedHour> hours = {};  // as ComputeRequest::hours
  std::uint64_t share = 0;
  SpanDigests spans = {};
};
struct Computed {
  std::unique_ptr<sql::Partial> partial;
  ComputeCounts counts;
  std::vector<std::uint32_t> missing;  // indexes of the chunks that are not intact on this node
  ComputedHours hours;
};

// Computes partial results over the chunks that this node has on its disks. Each task gets a thread
// at once, and all take turns (ComputeTurns). Threads: any, at once.
//
// It cuts a task into *pieces*: blocks of column files, or short spans of time (compute_pieces.h).
// The result of a piece is cached under the query and exactly the chunks that were read, so a
// repeated query computes only new chunks. In a block of a column file, it reads events only where
// the columns are not enough.
class ChunkComputer {
 public:
  using Done = std::function<void(StatusOr<Computed>)>;

  // The pointers' targets outlive it; `columns` may be null. `threads`: the most threads of one
  // task. `cache_bytes`: the size of the cache of partial results.
  ChunkComputer(BucketStore* buckets, const Store* store, ColumnFiles* columns, std::size_t threads,
                std::size_t cache_bytes);
  ~ChunkComputer();  // Stop

  // Starts computing `task`. `done` is called once, and must not block. It runs on a computing
  // thread, or inside Start or Stop if this object is stopping. UNAVAILABLE, ABORTED: the work was
  // stopped. Other errors are the query's (sql::Partial).
  void Start(ComputeTask task, Done done);
  // Ends running tasks soon, and refuses later ones.
  void Stop();

  // Whether a slow read holds up a task at this moment.
  bool WaitsForDisk() const { return reads_.IsWaiting(); }

  // The limiter of how many threads compute at once. Other CPU-bound bulk work uses it too,
  // and so shares the processors with this object's tasks in time slices.
  ComputeTurns* turns() const { return ComputeTurns::OfProcess(); }
  std::size_t width() const { return width_; }  // the most threads of one task

 private:
  class Job;
  // The first kWideTasks running tasks get all threads that they can use, and kNarrowTasks more get
  // one thread each. Further tasks queue.
  static constexpr std::size_t kWideTasks = 4;
  static constexpr std::size_t kNarrowTasks = 128;
  void Loop();

  const Store* const store_;
  ColumnFiles* const columns_;
  const std::size_t width_;
  ChunkOpener opener_;
  PartialCache cache_;
  ReadWatch reads_;
  std::atomic<bool> stopping_{false};
  std::mutex mutex_;
  std::condition_variable wake_;
  std::deque<std::shared_ptr<Job>> jobs_;  // once for each thread that may help
  std::size_t helping_ = 0;                // threads that have a job
  std::vector<std::thread> threads_;       // made on demand
};

}  // namespace carillon
