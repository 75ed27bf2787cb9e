#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "carillon/v1/groups.pb.h"
#include "feed/alerts/alert.h"
#include "feed/alerts/run_query.h"
#include "feed/bucket_store.h"
#include "feed/hooks/allowed_hosts.h"
#include "ring/state/cluster_state.h"

namespace carillon {

class CopyReports;
class JobRunner;
struct BucketSizes;
struct WriterList;

// The services that the catalog needs from its node. Calls block. Threads: any, at once.
class CatalogHost {
 public:
  virtual ~CatalogHost() = default;

  virtual BucketStore* store() = 0;
  // The newest cluster state that the node knows. Does not wait.
  virtual std::shared_ptr<const ClusterState> state() const = 0;

  // These change a bucket in the cluster state. Closing is the first step of a removal: a closed
  // bucket refuses writes. ring/changes/bucket_change.h lists the errors.
  virtual Status CreateBucket(const std::string& name, const BucketChange& properties) = 0;
  virtual Status SetBucket(const std::string& name, const BucketChange& change) = 0;
  virtual Status CloseBucket(const std::string& name) = 0;
  // Drops a closed bucket from the cluster state, which is the last step of its removal. Only the
  // bucket's removal job (JobRun) may call it.
  virtual Status ForgetBucket(const std::string& name) = 0;
  // Removes a bucket with its chunks, even if it is in use. NOT_FOUND: no such bucket. UNAVAILABLE:
  // the removal takes long, and continues; call it again (RemoveBucketAndWait).
  virtual Status RemoveBucket(const std::string& name) = 0;
  virtual JobRunner* jobs() = 0;
  virtual CopyReports* copies() = 0;
  virtual BucketSizes CountSizes() = 0;

  // Returns the status of each consumer group in `names`, within a few seconds.
  virtual std::vector<StatusOr<v1::GroupStatus>> GroupStatuses(
      const std::vector<std::string>& names) = 0;

  // As in JobHost, also the defaults.
  virtual StatusOr<std::set<ChunkKey>> ListStored(const std::string& /*bucket*/,
                                                  std::uint64_t /*hour*/,
                                                  std::function<bool(const ChunkKey&)> /*wants*/) {
    return std::set<ChunkKey>();
  }
  virtual std::vector<std::string> AbsentCollectors() { return {}; }
  // Whether a collector has reported any.
  virtual bool HasDeadLetters() { return false; }
  virtual StatusOr<std::set<std::string>> ReturnBatches(const std::string& /*group*/,
                                                        const std::vector<std::string>& /*ids*/) {
    return std::set<std::string>();
  }

  // Sleeps for between `time` and twice that, so that conflicting callers retry at different times.
  // False: the node is stopping.
  virtual bool Pause(Duration time) = 0;
};

// One request to the catalog.
struct CatalogCall {
  CatalogHost* host = nullptr;
  // Returns OK if the caller has the given permission on `bucket`, and otherwise the error with
  // which to refuse the request.
  std::function<Status(Right, const std::string& bucket)> require;
  std::string user = {};                    // the caller; empty: the cluster has no users
  RunQuery run_query = {};                  // null: this node runs none
  std::function<bool()> is_cancelled = {};  // true when the node is stopping
  AllowedHosts allowed_hosts = {};
  PostAlertFunction post_alert = {};  // null: this node sends nothing
  std::function<StatusOr<WriterList>(const std::string& bucket)> list_writers = {};  // may be null
  // Calls a task with each number below a count, on several threads. Null: on the caller's.
  std::function<void(std::size_t, const std::function<void(std::size_t)>&)> run_tasks = {};

  BucketStore* store() const { return host->store(); }
  bool May(Right right, const std::string& bucket) const { return require(right, bucket).ok(); }
};

}  // namespace carillon
