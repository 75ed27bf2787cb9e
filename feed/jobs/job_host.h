#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "feed/groups/group.h"
#include "feed/jobs/chunk_search.h"
#include "feed/jobs/deletion.h"

namespace carillon {

struct ExportStatus {
  Group group;
  bool is_running = false;
  bool is_failing = false;
};

// Takes the values of deleted events out of a copy that must see them before they go. Each call may
// be repeated. Threads: one caller at a time.
class DerivedPurge {
 public:
  virtual ~DerivedPurge() = default;
  // Call it before chunks of `seconds` are changed.
  virtual Status Note(const std::vector<Second>& seconds) = 0;
  // Call it when the events are deleted.
  virtual Status Finish() = 0;
};

// The services that a job needs from its node. Calls block. Threads: any, at once.
class JobHost {
 public:
  virtual ~JobHost() = default;
  virtual BucketStore* store() = 0;
  // The version of the newest cluster state that the node knows.
  virtual std::uint64_t StateVersion() const = 0;
  // Removes a bucket from the cluster state. NOT_FOUND: no such bucket. FAILED_PRECONDITION: it has
  // not been closed for removal, or cannot be removed yet (see WithoutBucket).
  virtual Status ForgetBucket(const std::string& name) = 0;
  // Calls `task` with each number below `count`, perhaps on several threads.
  virtual void RunAll(std::size_t count, const std::function<void(std::size_t)>& task) = 0;
  // Sleeps for `time`. Returns early if the node is stopping its jobs.
  virtual void Pause(Duration time) = 0;
  // See SearchChunks.
  virtual StatusOr<std::set<Epoch>> Search(const ChunkSearch& /*search*/) {
    return Unimplemented("this host searches no chunks");
  }

  // The defaults below are for a cluster with nothing but committed chunks and dictionaries.

  // Returns the keys of the chunks that the nodes store for one hour, committed or not, and for
  // which `wants` holds. `wants` is pure, and may be called on any thread.
  using WantsChunk = std::function<bool(const ChunkKey&)>;
  virtual StatusOr<std::set<ChunkKey>> ListStored(const std::string& /*bucket*/,
                                                  std::uint64_t /*hour*/, WantsChunk /*wants*/) {
    return std::set<ChunkKey>();
  }
  // The names of the collectors that may have unsent chunks, and are not sending them.
  virtual std::vector<std::string> AbsentCollectors() { return {}; }
  // Whether another cluster writes this dc, so that its chunks must not be rewritten here.
  virtual StatusOr<bool> IsReplicated(const std::string& /*bucket*/, const std::string& /*dc*/) {
    return false;
  }

  // These take the deleted events out of what the cluster has derived from them, and may be
  // repeated (server/catalog/derived_data.h). The job calls the first before it changes anything,
  // the second before it changes `seconds`, the third when it is done with `range`, and the fourth
  // at its end.
  virtual Status CheckViewsInReach(const DeletionRequest& /*request*/) { return OkStatus(); }
  virtual Status ForgetViewHours(const DeletionRequest& /*request*/,
                                 const std::vector<Second>& /*seconds*/) {
    return OkStatus();
  }
  virtual Status RemoveHookResults(const DeletionRequest& /*request*/,
                                   const EpochRange& /*range*/) {
    return OkStatus();
  }
  virtual Status EraseFromViews(const DeletionRequest& /*request*/) { return OkStatus(); }

  // Null: the host has no alerts.
  virtual std::unique_ptr<DerivedPurge> PurgeAlerts(const DeletionRequest& /*request*/) {
    return nullptr;
  }

  // The exports of `bucket`. UNAVAILABLE: the status of one is unknown.
  virtual StatusOr<std::vector<ExportStatus>> ExportsOf(const std::string& /*bucket*/) {
    return std::vector<ExportStatus>();
  }
  // Gives the batches `ids` back to an export's group, and returns the ids that it has refused.
  virtual StatusOr<std::set<std::string>> ReturnBatches(const std::string& /*group*/,
                                                        const std::vector<std::string>& /*ids*/) {
    return std::set<std::string>();
  }
};

}  // namespace carillon
