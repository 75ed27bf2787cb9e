#pragma once

#include <cstddef>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "base/mailbox_thread.h"
#include "feed/jobs/job_run.h"
#include "server/catalog/catalog_host.h"

namespace carillon {

// Runs this node's jobs: those whose keys it owns, and those that it could not store. A job has
// threads only while it runs. One more thread looks for jobs that other nodes have left.
// Threads: any, at once.
class JobRunner final : private JobHost {
 public:
  static constexpr std::size_t kMaxJobs = 64;     // running on this node
  static constexpr std::size_t kMaxWorkers = 64;  // threads that the jobs share, besides their own
  static constexpr std::size_t kMaxRemembered = 256;  // finished jobs that are not stored

  // `host` outlives it.
  explicit JobRunner(CatalogHost* host);
  ~JobRunner() override;  // Stop
  JobRunner(const JobRunner&) = delete;
  JobRunner& operator=(const JobRunner&) = delete;

  // Names the job, stores it, and starts it. It is not stored if the cluster's upgrade is not
  // finished, the disks are full, or a user's bucket has the system bucket's name.
  // RESOURCE_EXHAUSTED: too many jobs are running. After UNAVAILABLE the job may run.
  StatusOr<Job> Submit(Job job);

  // The jobs that run on this node, and the finished ones that are not stored. Does not wait.
  std::map<std::string, Job> LocalJobs() const;
  // Its newest known state. NOT_FOUND: no such job.
  StatusOr<Job> Find(const std::string& name);

  // Waits for the steps under way. Requires: the node still runs.
  void Stop();

 private:
  BucketStore* store() override { return host_->store(); }
  std::uint64_t StateVersion() const override;
  Status ForgetBucket(const std::string& name) override { return host_->ForgetBucket(name); }
  void RunAll(std::size_t count, const std::function<void(std::size_t)>& task) override;
  void Pause(Duration time) override { (void)scanner_.Pause(time); }

  StatusOr<bool> PrepareBucket();
  void Start(const Job& job);
  void Run(const Job& job);
  void Scan();

  CatalogHost* const host_;
  mutable std::mutex mutex_;                    // guards what follows
  std::map<std::string, Job> jobs_;             // as of LocalJobs
  std::map<std::string, std::thread> threads_;  // by job
  std::vector<std::string> ended_;              // of `threads_`; not joined yet
  std::size_t workers_ = 0;
  bool stopping_ = false;
  MailboxThread<> scanner_;
};

}  // namespace carillon
