#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>

#include "base/status.h"
#include "feed/alerts/alert.h"
#include "feed/alerts/run_query.h"
#include "feed/hooks/allowed_hosts.h"
#include "feed/jobs/chunk_search.h"
#include "feed/runtime.h"
#include "feed/scheduler.h"
#include "server/access/caller.h"

namespace carillon {

namespace v1 {
class TakeBatchesRequest;
class TakeBatchesResponse;
}  // namespace v1

class AccessGate;
struct BucketSizes;
class CatalogHost;
class CopyReports;
class NodeLoop;
struct CatalogCall;
struct WriterList;

// Runs the catalog's calls, such as those that manage definitions. They block on the cluster, so
// they run outside the threads that serve requests. It also owns the node's JobRunner.
// Threads: any, at once.
class CatalogService {
 public:
  static constexpr std::size_t kMaxWaiting = 1024;

  // Serves a consumer's request for batches, as GroupService::Take.
  using TakeBatches = std::function<void(v1::TakeBatchesRequest,
                                         std::function<void(StatusOr<v1::TakeBatchesResponse>)>)>;
  struct Parts {  // all outlive the service
    NodeLoop* node = nullptr;
    Runtime runtime;
    AccessGate* gate = nullptr;
    TakeBatches take_batches;
    // Sums up the committed chunks of each bucket, and passes the sizes to the given callback, once
    // (CountKeeper::AskSizes).
    std::function<void(std::function<void(const BucketSizes&)>)> ask_sizes = {};
    // MemberReports::AwaitBucketBytes.
    std::function<std::optional<std::map<std::string, std::uint64_t>>()> measure_buckets = {};
    RunQuery run_query = {};
    SearchChunks search_chunks = {};
    AllowedHosts allowed_hosts = {};
    PostAlertFunction post_alert = {};
    // WriterMonitor::List.
    std::function<StatusOr<WriterList>(const std::string& bucket)> list_writers = {};
    // CollectorReports::Absent.
    std::function<std::vector<std::string>()> absent_collectors = {};
    std::function<bool()> has_dead_letters = {};
  };
  explicit CatalogService(Parts parts);
  ~CatalogService();  // Stop

  using Work = std::function<Status(const CatalogCall&)>;
  // Runs `work` with the rights of `caller`, and then `done` with its result. `done` is called
  // once, and must not block. RESOURCE_EXHAUSTED: too many calls wait. UNAVAILABLE: after Stop.
  void Run(CallerRef caller, Work work, std::function<void(const Status&)> done);

  const TakeBatches& take_batches() const { return parts_.take_batches; }

  // The status reports that replications and backups have sent. The methods of the result use the
  // node's BucketStore, so they must not be called after that store is destroyed.
  const std::shared_ptr<CopyReports>& copies() const { return copies_; }

  // Waits for the calls that are running, refuses queued and later calls, and stops the node's
  // JobRunner. Requires: the node still runs.
  void Stop();

 private:
  class Host;
  Status Call(const Caller& caller, const Work& work);

  const Parts parts_;
  const std::shared_ptr<CopyReports> copies_;
  const std::unique_ptr<CatalogHost> host_;
  std::atomic<std::size_t> waiting_{0};
  TaskGroup calls_;
};

}  // namespace carillon
