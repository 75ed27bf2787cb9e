#include "server/catalog/job_runner.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>
#include <vector>

#include "base/model/system_buckets.h"
#include "base/process/log.h"
#include "server/catalog/alert_purge.h"
#include "server/catalog/copies.h"
#include "server/catalog/definitions.h"
#include "server/catalog/derived_data.h"

namespace carillon {

JobRunner::JobRunner(CatalogHost* host, const Runtime& runtime, SearchChunks search)
    : host_(host),
      search_(std::move(search)),
      scheduler_(runtime.scheduler),
      watch_(runtime, kJobsBucket),
      scan_(runtime.store),
      tasks_(scheduler_) {
  const auto step = [this, cluster = runtime.store]() -> Duration {
    if (HasSystemBucket(*cluster, kJobsBucket)) {
      (void)watch_.ReadIfChanged([this] { return Scan(); });  // the next step tries again
    }
    return std::chrono::seconds(5);
  };
  tasks_.Add({.name = "scan for jobs", .first_pause = std::chrono::seconds(1), .step = step});
}

std::uint64_t JobRunner::StateVersion() const {
  return host_->state()->version.value();
}

void JobRunner::RunAll(std::size_t count, const std::function<void(std::size_t)>& task) {
  RunInParallel(scheduler_, TaskLane::kJobSlices, count, task);
}

StatusOr<bool> JobRunner::IsReplicated(const std::string& bucket, const std::string& dc) {
  if (!HasSystemBucket(*store(), kCopyStatusBucket)) return false;
  const Status status = CheckNotReplicated(host_, bucket, dc, kEveryEpoch);
  if (status.code() != StatusCode::kFailedPrecondition) RETURN_IF_ERROR(status);
  return !status.ok();
}

Status JobRunner::ForgetViewHours(const DeletionRequest& request,
                                  const std::vector<Second>& seconds) {
  return carillon::ForgetViewHours(store(), request, seconds);
}

Status JobRunner::RemoveHookResults(const DeletionRequest& request, const EpochRange& range) {
  return carillon::RemoveHookResults(store(), request, range);
}

Status JobRunner::CheckViewsInReach(const DeletionRequest& request) {
  return carillon::CheckViewsInReach(store(), request, search_,
                                     [this] { return !tasks_.Pause(Duration::zero()); });
}

Status JobRunner::EraseFromViews(const DeletionRequest& request) {
  return carillon::EraseFromViews(store(), request);
}

std::unique_ptr<DerivedPurge> JobRunner::PurgeAlerts(const DeletionRequest& request) {
  return std::make_unique<AlertPurge>(store(), request, search_,
                                      [this](Duration time) { return tasks_.Pause(time); });
}

StatusOr<std::vector<ExportStatus>> JobRunner::ExportsOf(const std::string& bucket) {
  return carillon::ExportsOf(host_, bucket);
}

// False: jobs cannot be stored.
StatusOr<bool> JobRunner::PrepareBucket() {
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
    if (running_.size() >= kMaxJobs) {
      return ResourceExhausted("too many jobs: {} are running on this node; retry later", kMaxJobs);
    }
  }
  StatusOr<bool> stores = PrepareBucket();
  job.state_version = StateVersion();
  job.position = job.request.range.first;
  job.met_loss = MeetsLoss(*store(), job);
  // With a name whose key this node owns, the job starts at once.
  constexpr int kMaxNames = 1000;
  const BucketStore::IsOwner is_owner = store()->Ownership();
  bool is_ours = false;
  for (int i = 0; i < kMaxNames && !is_ours; ++i) {
    job.name = MakeJobName(store()->NowSeconds(), scheduler_->environment()->RandomNumber());
    is_ours = !stores.value_or(false) || is_owner(kJobsBucket, *JobKeyOf(job.name));
  }
  const Status stored = stores.value_or(false) ? StoreNewJob(store(), &job) : stores.status();
  // Deleting is what frees a full disk.
  if (stored.code() != StatusCode::kResourceExhausted) RETURN_IF_ERROR(stored);
  if (is_ours || job.versions.empty()) Start(job, /*is_new=*/true);
  return job;
}

void JobRunner::Start(const Job& job, bool is_new) {
  const std::lock_guard lock(mutex_);
  if (!running_.insert(job.name).second) return;
  jobs_[job.name] = job;
  const auto run = std::make_shared<JobRun>(static_cast<JobHost*>(this), job, is_new);
  tasks_.Add({.name = "job " + job.name, .lane = TaskLane::kJobs, .step = [this, run] {
                return Step(run.get());
              }});
}

StatusOr<Duration> JobRunner::Step(JobRun* run) {
  const StatusOr<bool> done = run->Step();
  const Job& job = run->job();
  const std::lock_guard lock(mutex_);
  Job& shown = jobs_[job.name] = job;
  if (!done.ok()) shown.error = done.status();
  if (done.status().code() != StatusCode::kCancelled) {
    RETURN_IF_ERROR(done.status());
    if (!*done) return Duration::zero();
  }
  if (job.is_finished()) {
    LogInfo("job {} ({} {}) is {}: {} events deleted{}{}", job.name, ToString(job.kind),
            job.request.bucket, ToString(job.state), job.deleted.events, job.error.ok() ? "" : "; ",
            Message(job.error));
  }
  if (!job.is_finished() || !job.versions.empty()) jobs_.erase(job.name);
  if (jobs_.size() > kMaxJobs + kMaxRemembered) {
    const auto oldest =
        std::ranges::find_if(jobs_, [](const auto& one) { return one.second.is_finished(); });
    if (oldest != jobs_.end()) jobs_.erase(oldest);
  }
  running_.erase(job.name);
  return kTaskDone;
}

Status JobRunner::Scan() {
  ASSIGN_OR_RETURN(const std::vector<Job> ours, scan_.Next(host_->HasDeadLetters()));
  // An unfinished job can get another owner without a change of the bucket.
  if (scan_.has_unfinished()) watch_.Invalidate();
  for (const Job& job : ours) {
    if (LocalJobs().contains(job.name)) continue;
    // It may have ended on this node since the scan read it.
    const StatusOr<Job> newest = ReadJob(store(), job.name);
    if (newest.ok() && !newest->is_finished()) Start(*newest, /*is_new=*/false);
  }
  return OkStatus();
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
