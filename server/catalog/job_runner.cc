#include "server/catalog/job_runner.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "base/backoff.h"
#include "base/log.h"
#include "base/random.h"
#include "base/system_buckets.h"
#include "server/catalog/definitions.h"

namespace carillon {

JobRunner::JobRunner(CatalogHost* host) : host_(host) {
  scanner_.Start([this] { Scan(); });
}

JobRunner::~JobRunner() {
  Stop();
}

void JobRunner::Stop() {
  std::map<std::string, std::thread> threads;
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    threads.swap(threads_);
  }
  scanner_.Stop();
  for (auto& [name, thread] : threads) thread.join();
}

std::uint64_t JobRunner::StateVersion() const {
  return host_->state()->version.value();
}

void JobRunner::RunAll(std::size_t count, const std::function<void(std::size_t)>& task) {
  std::vector<std::thread> workers;
  {
    const std::lock_guard lock(mutex_);
    workers.resize(std::min(count - std::min<std::size_t>(count, 1), kMaxWorkers - workers_));
    workers_ += workers.size();
  }
  std::atomic<std::size_t> next{0};
  const auto work = [&] {
    for (std::size_t i = next++; i < count; i = next++) task(i);
  };
  for (std::thread& worker : workers) worker = std::thread(work);
  work();
  for (std::thread& worker : workers) worker.join();
  const std::lock_guard lock(mutex_);
  workers_ -= workers.size();
}

// False: jobs cannot be stored.
StatusOr<bool> JobRunner::PrepareBucket() {
  if (!store()->IsUpgraded()) return false;
  if (!store()->FindBucket(kJobsBucket)) {
    // The checks below decide.
    (void)host_->CreateBucket(kJobsBucket,
                              {.ttl_seconds = 0, .max_chunk_bytes = kJobsMaxChunkBytes});
  }
  ASSIGN_OR_RETURN(const bool is_marked, HasJobsBucket(store()));
  if (is_marked) return true;
  ASSIGN_OR_RETURN(const bool is_ours, HoldsSystemData(store(), kJobsBucket));
  if (is_ours) RETURN_IF_ERROR(MarkJobsBucket(store()));
  return is_ours;
}

StatusOr<Job> JobRunner::Submit(Job job) {
  {
    const std::lock_guard lock(mutex_);
    if (threads_.size() >= kMaxJobs + ended_.size()) {
      return ResourceExhausted("too many jobs: {} are running on this node; retry later", kMaxJobs);
    }
  }
  StatusOr<bool> stores = PrepareBucket();
  job.state_version = StateVersion();
  job.position = job.request.range.first;
  // With a name whose key this node owns, the job starts at once.
  constexpr int kMaxNames = 1000;
  const BucketStore::IsOwner is_owner = store()->Ownership();
  bool is_ours = false;
  for (int i = 0; i < kMaxNames && !is_ours; ++i) {
    job.name = MakeJobName(store()->NowSeconds(), RandomSeed());
    is_ours = !stores.value_or(false) || is_owner(kJobsBucket, *JobKeyOf(job.name));
  }
  const Status stored = stores.value_or(false) ? StoreNewJob(store(), &job) : stores.status();
  // Deleting is what frees a full disk.
  if (stored.code() != StatusCode::kResourceExhausted) RETURN_IF_ERROR(stored);
  if (is_ours || job.versions.empty()) Start(job);
  return job;
}

void JobRunner::Start(const Job& job) {
  const std::lock_guard lock(mutex_);
  if (stopping_) return;
  for (const std::string& name : std::exchange(ended_, {})) {
    threads_.at(name).join();  // it has only to return
    threads_.erase(name);
  }
  if (threads_.contains(job.name)) return;
  jobs_[job.name] = job;
  threads_[job.name] = std::thread([this, job] { Run(job); });
}

void JobRunner::Run(const Job& job) {
  constexpr Duration kFirstDelay = std::chrono::milliseconds(100);
  constexpr Duration kMaxDelay = std::chrono::seconds(5);
  JobRun run(this, job);
  for (std::uint64_t failures = 0;;) {
    const StatusOr<bool> done = run.Step();
    const bool has_ended = done.value_or(false) || done.status().code() == StatusCode::kCancelled;
    {
      const std::lock_guard lock(mutex_);
      Job& shown = jobs_[job.name] = run.job();
      if (!done.ok()) shown.error = done.status();
    }
    if (has_ended) break;
    failures = done.ok() ? 0 : failures + 1;
    if (failures == 3) LogWarning("job {} is delayed: {}", job.name, ToString(done.status()));
    const Duration delay = done.ok() ? Duration() : BackoffAfter(failures, kFirstDelay, kMaxDelay);
    if (!scanner_.Pause(delay)) return;
  }
  const Job& last = run.job();
  if (last.is_finished()) {
    LogInfo("job {} ({} {}) is {}: {} events deleted{}{}", last.name, ToString(last.kind),
            last.request.bucket, ToString(last.state), last.deleted.events,
            last.error.ok() ? "" : "; ", Message(last.error));
  }
  const std::lock_guard lock(mutex_);
  if (!last.is_finished() || !last.versions.empty()) jobs_.erase(job.name);
  if (jobs_.size() > kMaxJobs + kMaxRemembered) {
    const auto oldest =
        std::ranges::find_if(jobs_, [](const auto& one) { return one.second.is_finished(); });
    if (oldest != jobs_.end()) jobs_.erase(oldest);
  }
  ended_.push_back(job.name);
}

void JobRunner::Scan() {
  constexpr Duration kFirstScanAfter = std::chrono::seconds(1);
  constexpr Duration kScanEvery = std::chrono::seconds(5);
  JobScan scan(store());
  for (Duration pause = kFirstScanAfter; scanner_.Pause(pause); pause = kScanEvery) {
    for (const Job& job : scan.Next().value_or(std::vector<Job>())) {
      if (LocalJobs().contains(job.name)) continue;
      // It may have ended on this node since the scan read it.
      const StatusOr<Job> newest = ReadJob(store(), job.name);
      if (newest.ok() && !newest->is_finished()) Start(*newest);
    }
  }
}

std::map<std::string, Job> JobRunner::LocalJobs() const {
  const std::lock_guard lock(mutex_);
  return jobs_;
}

StatusOr<Job> JobRunner::Find(const std::string& name) {
  {
    const std::lock_guard lock(mutex_);
    if (const auto found = jobs_.find(name); found != jobs_.end()) return found->second;
  }
  return ReadJob(store(), name);
}

}  // namespace carillon
