#pragma once

#include <cstddef>
#include <map>
#include <mutex>
#include <set>
#include <string>

#include "feed/bucket_watch.h"
#include "feed/jobs/job_run.h"
#include "feed/scheduler.h"
#include "server/catalog/catalog_host.h"

namespace carillon {

// Runs this node's jobs: the stored jobs whose chunk keys the ring assigns to this node, and the
// jobs that were submitted here and could not be stored. Each job is a task of the Scheduler. One
// more task finds unfinished jobs that this node must take over from other nodes.
// Threads: any, at once.
class JobRunner final : private JobHost {
 public:
  static constexpr std::size_t kMaxJobs = 64;         // running on this node
  static constexpr std::size_t kMaxRemembered = 256;  // finished jobs that are not stored

  // `host` outlives it. Without `search`, deletions read all chunks.
  JobRunner(CatalogHost* host, const Runtime& runtime, SearchChunks search = {});

  // Names the job, stores it in a system bucket, and starts it. The job runs without being stored
  // if the disks are full, or a user's bucket has the system bucket's name. RESOURCE_EXHAUSTED: too
  // many jobs are running. After UNAVAILABLE the job may run all the same.
  StatusOr<Job> Submit(Job job);

  // The jobs that run on this node, and those that have finished here without being stored in the
  // cluster (see Submit), so that only this node knows them. Does not wait.
  std::map<std::string, Job> LocalJobs() const;
  // Returns the newest known state of the job. NOT_FOUND: no such job.
  StatusOr<Job> Find(const std::string& name);

  // Stops this node's work on jobs, and waits until each job has finished its current step.
  // Requires: the node still runs.
  void Stop() { tasks_.Stop(); }

 private:
  BucketStore* store() override { return host_->store(); }
  std::uint64_t StateVersion() const override;
  Status ForgetBucket(const std::string& name) override { return host_->ForgetBucket(name); }
  void RunAll(std::size_t count, const std::function<void(std::size_t)>& task) override;
  void Pause(Duration time) override { (void)tasks_.Pause(time); }
  StatusOr<std::set<Epoch>> Search(const ChunkSearch& search) override {
    return search_ ? search_(search) : JobHost::Search(search);
  }
  StatusOr<std::set<ChunkKey>> ListStored(const std::string& bucket, std::uint64_t hour,
                                          WantsChunk wants) override {
    return host_->ListStored(bucket, hour, std::move(wants));
  }
  std::vector<std::string> AbsentCollectors() override { return host_->AbsentCollectors(); }
  StatusOr<bool> IsReplicated(const std::string& bucket, const std::string& dc) override;
  Status CheckViewsInReach(const DeletionRequest& request) override;
  Status ForgetViewHours(const DeletionRequest& request,
                         const std::vector<Second>& seconds) override;
  Status RemoveHookResults(const DeletionRequest& request, const EpochRange& range) override;
  Status EraseFromViews(const DeletionRequest& request) override;
  std::unique_ptr<DerivedPurge> PurgeAlerts(const DeletionRequest& request) override;
  StatusOr<std::vector<ExportStatus>> ExportsOf(const std::string& bucket) override;
  StatusOr<std::set<std::string>> ReturnBatches(const std::string& group,
                                                const std::vector<std::string>& ids) override {
    return host_->ReturnBatches(group, ids);
  }

  StatusOr<bool> PrepareBucket();
  void Start(const Job& job, bool is_new);
  StatusOr<Duration> Step(JobRun* run);
  Status Scan();

  CatalogHost* const host_;
  const SearchChunks search_;
  Scheduler* const scheduler_;
  BucketWatch watch_;
  JobScan scan_;
  mutable std::mutex mutex_;         // guards the next two
  std::map<std::string, Job> jobs_;  // the jobs that LocalJobs returns
  std::set<std::string> running_;
  TaskGroup tasks_;
};

}  // namespace carillon
