#include "feed/jobs/job_run.h"

#include <algorithm>
#include <utility>

#include "base/model/system_buckets.h"
#include "feed/dictionaries.h"

namespace carillon {
namespace {

constexpr Duration kStepTime = std::chrono::seconds(1);
constexpr Duration kCheckpointEvery = std::chrono::seconds(5);
// Nodes that hear late that a bucket is closed have heard it by then.
constexpr Duration kClosingTime = std::chrono::seconds(1);
constexpr std::size_t kSlicesOfChunks = 64;
constexpr std::size_t kSlicesOfEvents = 32;  // each holds the events of a chunk

bool IsClosedBucket(const BucketStore& store, const std::string& name) {
  const std::optional<BucketProperties> bucket = store.FindBucket(name);
  return bucket && bucket->max_chunk_bytes == 0;
}

Status Superseded(const Job& job) {
  return Cancelled("another node continues job {}", job.name);
}

}  // namespace

Status StoreNewJob(BucketStore* store, Job* job) {
  ASSIGN_OR_RETURN(const ChunkKey key, JobKeyOf(job->name));
  ASSIGN_OR_RETURN(const ChunkKey version,
                   VersionedDocument(store, kJobsBucket).Store(key, EncodeJob(*job), {}));
  job->versions = {version};
  return OkStatus();
}

JobRun::JobRun(JobHost* host, Job job, bool is_new)
    : host_(host),
      store_(host->store()),
      job_(std::move(job)),
      document_(store_, kJobsBucket),
      saved_(EncodeJob(job_)),
      started_at_(store_->clock().Now()),
      checked_at_(started_at_),
      settled_(job_.deleted),
      uncommitted_(std::in_place, host, job_.request),
      dictionaries_(std::in_place, host, job_.request, is_new),
      alerts_(host->PurgeAlerts(job_.request)),
      exports_(host, job_.request) {}

StatusOr<bool> JobRun::IsNewest() {
  const StatusOr<Job> stored = ReadJob(store_, job_.name);
  if (stored.status().code() == StatusCode::kNotFound) return false;
  RETURN_IF_ERROR(stored.status());
  return stored->versions.back() == job_.versions.back();
}

Status JobRun::Save(Job job) {
  if (!job.versions.empty()) {
    const std::string line = EncodeJob(job);
    const StatusOr<ChunkKey> version = document_.Store(job.versions.back(), line, job.versions);
    if (version.status().code() == StatusCode::kAborted) {
      // If the rival has not committed its version, the next attempt takes its place.
      ASSIGN_OR_RETURN(const bool is_newest, IsNewest());
      if (!is_newest) return Superseded(job);
    }
    RETURN_IF_ERROR(version.status());
    job.versions = {*version};
    saved_ = line;
  }
  job_ = std::move(job);
  return OkStatus();
}

// A node that was paused learns here that it must not go on: the events may be loaded again by now.
Status JobRun::Checkpoint() {
  const Instant now = store_->clock().Now();
  if (job_.versions.empty() || now - checked_at_ < kCheckpointEvery) return OkStatus();
  if (!store_->Ownership()(kJobsBucket, *JobKeyOf(job_.name))) return Superseded(job_);
  ASSIGN_OR_RETURN(const bool is_newest, IsNewest());
  if (!is_newest) return Superseded(job_);
  if (EncodeJob(job_) != saved_) {
    // Deleting is what frees a full disk.
    const Status saved = Save(job_);
    if (saved.code() != StatusCode::kResourceExhausted) RETURN_IF_ERROR(saved);
  }
  checked_at_ = now;
  return OkStatus();
}

// May also shorten the page, so that a search without column files ends soon. False: the search
// has failed, and the page is unchanged.
bool JobRun::KeepMatchingSeconds(SecondsAnswer* page) {
  constexpr std::uint64_t kMaxSearchedBytes = 256 << 20;
  ChunkSearch search{.bucket = job_.request.bucket,
                     .condition = DeletedConditionOf(job_.request),
                     .now = job_.request.now,
                     .chunks = {}};
  std::optional<Epoch> next_from = page->next_from;
  std::uint64_t bytes = 0;
  for (const Second& second : page->seconds) {
    if (bytes >= kMaxSearchedBytes && second.epoch != search.chunks.back().key.epoch) {
      next_from = second.epoch;
      break;
    }
    for (const ChunkInfo& chunk : second.chunks) bytes += chunk.value_bytes;
    search.chunks.insert(search.chunks.end(), second.chunks.begin(), second.chunks.end());
  }
  const StatusOr<std::set<Epoch>> matching = host_->Search(search);
  if (!matching.ok()) return false;
  std::erase_if(page->seconds, [&](const Second& one) { return !matching->contains(one.epoch); });
  page->next_from = next_from;
  return true;
}

Status JobRun::BeginDeletion() {
  if (job_.position == job_.request.range.first) {
    RETURN_IF_ERROR(host_->CheckViewsInReach(job_.request));
  }
  exports_.NoteRunning();
  has_begun_ = true;
  return OkStatus();
}

Status JobRun::PlanSlices() {
  ASSIGN_OR_RETURN(SecondsAnswer page, ListForDeletion(store_, job_.request, job_.position));
  // A search runs by today's rules of SQL, and so could miss the events of an old deletion.
  const bool is_searched = job_.request.where && job_.request.version == kDeletionVersion &&
                           !page.seconds.empty() && KeepMatchingSeconds(&page);
  if (job_.kind == Job::Kind::kDeleteEvents) {
    RETURN_IF_ERROR(dictionaries_->Note(page.seconds));
    if (alerts_) RETURN_IF_ERROR(alerts_->Note(page.seconds));
    RETURN_IF_ERROR(host_->ForgetViewHours(job_.request, page.seconds));
  }
  page_end_ = page.next_from.value_or(job_.request.range.limit);
  if (!page.seconds.empty()) is_last_pass_ = false;
  const std::size_t seconds = page.seconds.size();
  const std::size_t count =
      std::min(seconds, job_.request.where ? kSlicesOfEvents : kSlicesOfChunks);
  for (std::size_t i = 0; i < count; ++i) {
    DeletionRequest slice = job_.request;
    slice.range = {
        .first = page.seconds[i * seconds / count].epoch,
        .limit = i + 1 < count ? page.seconds[(i + 1) * seconds / count].epoch : page_end_};
    if (slice.range.first == slice.range.limit) continue;  // two dcs of one second
    std::set<Epoch> matching;
    if (is_searched) {
      for (std::size_t at = i * seconds / count; at < (i + 1) * seconds / count; ++at) {
        matching.insert(page.seconds[at].epoch);
      }
      slice.range.limit = std::min(slice.range.limit, Epoch(matching.rbegin()->value() + 1));
    }
    slices_.push_back(std::make_unique<Deletion>(store_, std::move(slice)));
    if (is_searched) slices_.back()->LimitTo(std::move(matching));
  }
  return OkStatus();
}

Status JobRun::RunSlices() {
  const bool removes_bucket = job_.kind == Job::Kind::kRemoveBucket;
  const Instant deadline = store_->clock().Now() + kStepTime;
  std::vector<StatusOr<bool>> results(slices_.size(), false);
  host_->RunAll(slices_.size(), [&](std::size_t i) {
    while (results[i].ok() && !*results[i] && store_->clock().Now() < deadline &&
           IsClosedBucket(*store_, job_.request.bucket) == removes_bucket) {
      results[i] = slices_[i]->Step();
    }
  });
  Status error;
  DeletedCounts unsettled;
  for (std::size_t i = 0; i < slices_.size(); ++i) {
    if (error.ok() || IsFinalJobError(results[i].status())) error = results[i].status();
    const bool is_done = results[i].value_or(false);
    (is_done ? settled_ : unsettled) += slices_[i]->progress();
    if (is_done) slices_[i].reset();
  }
  std::erase(slices_, nullptr);
  job_.deleted = settled_;
  job_.deleted += unsettled;
  return error;
}

// Of a bucket's removal. Writes that were under way when the bucket was closed show in a later
// pass.
StatusOr<bool> JobRun::EndPass() {
  const std::string& bucket = job_.request.bucket;
  if (!is_last_pass_) {
    host_->Pause(std::max(Duration(), started_at_ + kClosingTime - store_->clock().Now()));
    is_last_pass_ = store_->clock().Now() >= started_at_ + kClosingTime;
    job_.position = job_.request.range.first;
    return false;
  }
  // A deletion whose node is down must not continue in the next bucket of this name.
  ASSIGN_OR_RETURN(const std::vector<Job> jobs, ReadJobs(store_));
  for (const Job& other : jobs) {
    if (other.kind != Job::Kind::kDeleteEvents || other.is_finished()) continue;
    if (other.request.bucket == bucket) return Unavailable("waiting for job {}", other.name);
  }
  RETURN_IF_ERROR(
      RemoveUnusedDictionaries(store_, {.bucket = bucket}, AwaitedWriters::kConnected).status());
  const Status forgotten = host_->ForgetBucket(bucket);
  if (forgotten.ok()) return true;
  return Unavailable("{}", Message(forgotten));  // the next step sees whether the bucket is gone
}

StatusOr<bool> JobRun::FinishDeletion() {
  if (alerts_) RETURN_IF_ERROR(alerts_->Finish());
  alerts_.reset();
  if (uncommitted_) {
    ASSIGN_OR_RETURN(const bool is_swept, uncommitted_->Step());
    job_.waits_for = uncommitted_->waits_for();
    if (!is_swept) return false;
    uncommitted_.reset();
  }
  if (dictionaries_) {
    ASSIGN_OR_RETURN(const bool is_purged, dictionaries_->Step());
    job_.waits_for = dictionaries_->waits_for();
    if (!is_purged) return false;
    dictionaries_.reset();
  }
  ASSIGN_OR_RETURN(const bool have_followed, exports_.Step());
  job_.waits_for = exports_.waits_for();
  if (!have_followed) return false;
  RETURN_IF_ERROR(host_->EraseFromViews(job_.request));
  return true;
}

StatusOr<bool> JobRun::Work() {
  const std::string& bucket = job_.request.bucket;
  if (host_->StateVersion() < job_.state_version) {
    return Unavailable("this node does not know cluster state {} yet", job_.state_version);
  }
  const bool removes_bucket = job_.kind == Job::Kind::kRemoveBucket;
  const bool is_closed = IsClosedBucket(*store_, bucket);
  if (removes_bucket && !is_closed) return true;
  if (!removes_bucket && is_closed) return FailedPrecondition("bucket {} is being removed", bucket);
  if (job_.position >= job_.request.range.limit) {
    return removes_bucket ? EndPass() : FinishDeletion();
  }
  RETURN_IF_ERROR(CheckKeepsMeaning(job_.request, job_.name));
  if (!removes_bucket && !has_begun_) RETURN_IF_ERROR(BeginDeletion());
  if (slices_.empty()) RETURN_IF_ERROR(PlanSlices());
  RETURN_IF_ERROR(RunSlices());
  if (!slices_.empty()) return false;
  if (!removes_bucket) {
    RETURN_IF_ERROR(host_->RemoveHookResults(job_.request, {job_.position, page_end_}));
  }
  job_.position = page_end_;
  return false;
}

StatusOr<bool> JobRun::Step() {
  if (!outcome_) {
    RETURN_IF_ERROR(Checkpoint());
    job_.waits_for.clear();
    const StatusOr<bool> done = Work();
    job_.error = done.status();
    job_.met_loss = job_.met_loss || MeetsLoss(*store_, job_);
    // Whatever a removal misses in a bucket that has gone, its next step ends well.
    const bool has_failed = IsFinalJobError(done.status()) && job_.kind != Job::Kind::kRemoveBucket;
    if (!has_failed && !done.value_or(false)) return done;
    outcome_ = done.status();
  }
  Job finished = job_;
  finished.state = outcome_->ok() ? Job::State::kDone : Job::State::kFailed;
  finished.finished_at = store_->NowSeconds();
  Status saved = Save(finished);
  if (saved.code() == StatusCode::kResourceExhausted) {
    // A full disk takes removals. No other node may repeat the job.
    RETURN_IF_ERROR(RemoveChunks(store_, kJobsBucket, std::exchange(finished.versions, {})));
    saved = Save(finished);
  }
  RETURN_IF_ERROR(saved);
  return true;
}

}  // namespace carillon
