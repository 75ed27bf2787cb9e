#include "feed/jobs/refill.h"

#include <algorithm>
#include <memory>
#include <set>
#include <string_view>
#include <utility>

#include "base/checksum.h"
#include "base/chunk/chunk_codec.h"
#include "base/contains.h"
#include "base/model/event_origin.h"
#include "base/model/removed_chunk.h"
#include "base/model/restore_mark.h"
#include "base/reason.h"
#include "feed/jobs/job.h"
#include "query/events/event_filter.h"

namespace carillon {
namespace {

// Each attempt but the last is lost to a deletion or to another refill.
constexpr int kMaxRefillAttempts = 16;

using JobList = std::vector<const Job*>;

std::uint64_t CountEvents(ByteSpan events) {
  return ForEachEvent(events, [](std::string_view) { return true; });
}

Bytes CommonEvents(ByteSpan events, ByteSpan others) {
  std::set<std::string_view> known;
  ForEachEvent(others, [&](std::string_view event) {
    known.insert(event);
    return true;
  });
  Bytes common;
  ForEachEvent(events, [&](std::string_view event) {
    if (known.contains(event)) common.append(event).push_back('\n');
    return true;
  });
  return common;
}

bool CoversChunk(const Job& job, const ChunkKey& chunk) {
  const EpochRange& range = job.request.range;
  return range.first <= chunk.epoch && chunk.epoch < range.limit &&
         MatchesFilter(job.request, chunk);
}

// Oldest first.
StatusOr<std::vector<Job>> ReadDeletions(BucketStore* store, const RefillRequest& request) {
  StatusOr<std::vector<Job>> jobs = ReadJobs(store);
  if (!jobs.ok()) return Annotate(jobs.status(), "cannot list the deletions");
  std::erase_if(*jobs, [&](const Job& job) {
    const std::uint64_t created_at = JobKeyOf(job.name).value_or(ChunkKey()).epoch.value();
    return job.request.bucket != request.bucket || !BindsRefills(job) ||
           created_at > request.as_of.value_or(created_at);
  });
  return jobs;
}

// The refill of one chunk. Threads: one caller at a time.
class ChunkRefill {
 public:
  // All arguments outlive it.
  ChunkRefill(ChunkOpener* opener, const RefillRequest& request, const OldChunk& chunk)
      : opener_(opener), store_(opener->store()), request_(request), chunk_(chunk) {}

  Status Store(const std::vector<Job>& deletions);
  // Applies those of `deletions` that Store has not seen. Requires: Store was OK.
  Status CatchUp(const std::vector<Job>& deletions);
  Refilled result() const {
    const std::uint64_t left = stored_ ? std::min(stored_->events, count_) : 0;
    return {.is_stored = is_stored_, .deleted_events = is_stored_ ? count_ - left : 0};
  }

 private:
  // What is to be committed.
  struct Plan {
    ChunkKey key;
    Bytes events;
    std::vector<ChunkKey> removed = {};

    void Step() {
      removed.push_back(key);
      key.number = NextChunkNumber(key.number);
    }
  };

  const ChunkKey& key() const { return chunk_.info.key; }
  bool is_repeat() const { return request_.source == RefillRequest::Source::kRepeat; }
  // A deletion removes an uncommitted chunk whole, and its other events are still to be stored.
  bool WasSweptUnsent() const {
    return request_.source == RefillRequest::Source::kUnsent && !removed_crc_;
  }
  bool HasCrc(std::uint32_t crc) const;
  bool IsOlderThan(const Job& job) const;
  JobList FindApplying(const std::vector<Job>& deletions) const;
  StatusOr<Bytes> Apply(const Job& job, ByteSpan events) const;
  StatusOr<Bytes> Apply(const JobList& jobs, Bytes events) const;
  Status Rewrite(const JobList& jobs);
  Status List();
  Status Attempt(JobList jobs);
  Status CatchUpWithEntry(JobList* jobs, Plan* plan) const;
  StatusOr<bool> HasSurvived(const JobList& jobs) const;
  bool MayIgnoreRemoval() const;
  StatusOr<SharedBytes> Get(const ChunkKey& at) const;
  ChunkInfo Describe(const Plan& plan, ByteSpan value) const;
  Bytes Encode(const Plan& plan) const;
  StatusOr<std::optional<ChunkInfo>> Adopt(Plan* plan, bool* is_remainder) const;
  StatusOr<std::optional<ChunkInfo>> Put(Plan* plan) const;
  Status CommitPlan(Plan plan);

  ChunkOpener* const opener_;
  BasicBucketStore* const store_;
  const RefillRequest& request_;
  const OldChunk& chunk_;
  const std::vector<Job>* deletions_ = nullptr;
  Bytes events_;
  std::uint64_t count_ = 0;  // of `events_`

  // As of the last list.
  std::optional<ChunkInfo> entry_;  // of the chunk, or of its successor
  std::vector<ChunkKey> predecessors_;
  std::vector<ChunkKey> others_;  // listed
  std::vector<ChunkKey> removed_;
  std::optional<std::uint32_t> removed_crc_;  // of the chunk's own entry

  bool is_stored_ = true;
  std::optional<ChunkInfo> stored_;  // nullopt: no event is left
};

// Whether the events had this CRC as the caller or as a node compresses them.
bool ChunkRefill::HasCrc(std::uint32_t crc) const {
  return crc == Crc32c(chunk_.value.view()) || crc == Crc32c(EncodeChunkValue(events_));
}

// Without a time, only its second can show that a chunk is younger.
bool ChunkRefill::IsOlderThan(const Job& job) const {
  const std::uint64_t written_at = chunk_.written_at != 0 ? chunk_.written_at : key().epoch.value();
  return !job.is_finished() || written_at <= job.finished_at;
}

JobList ChunkRefill::FindApplying(const std::vector<Job>& deletions) const {
  // Otherwise the target of a replication would refuse events that its source loads again.
  const bool follows = request_.source == RefillRequest::Source::kFollowed;
  JobList jobs;
  for (const Job& job : deletions) {
    if (follows && !(job.met_loss && job.request.where)) continue;
    if (CoversChunk(job, key()) && IsOlderThan(job)) jobs.push_back(&job);
  }
  return jobs;
}

// A later deletion can take the place of one whose condition has lost its meaning.
StatusOr<Bytes> ChunkRefill::Apply(const Job& job, ByteSpan events) const {
  const auto choose = [this](const DeletionRequest& deletion, ByteSpan all) -> StatusOr<Bytes> {
    if (!deletion.where || all.empty()) return Bytes();
    ASSIGN_OR_RETURN(const std::unique_ptr<EventFilter> remaining, RemainingEventsOf(deletion));
    return remaining->Choose(key(), all);
  };
  const Status meaning = CheckKeepsMeaning(job.request, job.name);
  if (meaning.ok()) return choose(job.request, events);
  StatusOr<Bytes> left = meaning;
  for (const Job& later : *deletions_) {
    const bool repeats = later.request.where.value_or("").contains(RepeatCommentOf(job.name)) &&
                         CheckKeepsMeaning(later.request, later.name).ok();
    if (!repeats || !CoversChunk(later, key())) continue;
    ASSIGN_OR_RETURN(Bytes fewer, choose(later.request, left.ok() ? ByteSpan(*left) : events));
    left = std::move(fewer);
  }
  return left;
}

StatusOr<Bytes> ChunkRefill::Apply(const JobList& jobs, Bytes events) const {
  for (const Job* const job : jobs) {
    ASSIGN_OR_RETURN(events, Apply(*job, events));
  }
  return events;
}

// Of the chunk that is stored and committed.
Status ChunkRefill::Rewrite(const JobList& jobs) {
  if (jobs.empty() || !stored_) return OkStatus();
  const auto rule = [&](const ChunkKey&, ByteSpan events) { return Apply(jobs, Bytes(events)); };
  ChunkRewrite rewrite(opener_, request_.bucket, rule, kMaxRawChunkBytes);
  RETURN_IF_ERROR(rewrite.Add(*stored_));
  RETURN_IF_ERROR(rewrite.Run());
  stored_.reset();
  if (!rewrite.results().empty()) stored_ = rewrite.results().front();
  return OkStatus();
}

// All chunks of a chain have the same raw_bytes.
Status ChunkRefill::List() {
  const EpochRange second = EpochsFrom(key().epoch.value(), key().epoch.value() + 1);
  ASSIGN_OR_RETURN(SecondsAnswer page, ListAndConfirm(store_, request_.bucket, second,
                                                      {.dc = key().dc,
                                                       .cell = key().cell,
                                                       .type = key().type,
                                                       .with_hidden = true,
                                                       .lost = LostChunks::kListed}));
  removed_ = std::move(page.removed);
  removed_crc_.reset();
  if (page.removed_crcs.contains(key())) removed_crc_ = page.removed_crcs.at(key());
  entry_.reset();
  others_.clear();
  predecessors_.clear();
  if (page.seconds.empty()) return OkStatus();
  std::vector<ChunkInfo>& chunks = page.seconds.front().chunks;
  // A closed loss hides a lost remainder. The chunk's removal alone would pass for a deletion of
  // all its events.
  for (ChunkInfo& lost : page.lost) {
    if (!is_repeat() && IsRemainderOf(lost.key, key())) chunks.push_back(std::move(lost));
  }
  for (const ChunkInfo& listed : chunks) {
    const bool is_related = listed.raw_bytes == chunk_.info.raw_bytes;
    if (listed.key == key() || (is_related && IsRemainderOf(listed.key, key()))) {
      entry_ = listed;
    } else if (is_related && request_.is_admin && IsRemainderOf(key(), listed.key)) {
      predecessors_.push_back(listed.key);
    } else {
      others_.push_back(listed.key);
    }
  }
  return OkStatus();
}

// Takes from `plan` the events that the lost entry lacks, and from `jobs` those that did so. A
// deletion that has met no loss has examined the entry, or is older.
Status ChunkRefill::CatchUpWithEntry(JobList* jobs, Plan* plan) const {
  JobList examined = *jobs;
  std::erase_if(examined, [](const Job* job) { return job->met_loss; });
  std::erase_if(*jobs, [](const Job* job) { return !job->met_loss; });
  if (count_ > entry_->events) {
    ASSIGN_OR_RETURN(plan->events, Apply(examined, plan->events));
  }
  const bool is_reached = request_.as_of || CountEvents(plan->events) <= entry_->events;
  if (is_reached && (request_.is_admin || HasCrc(entry_->value_crc))) return OkStatus();
  // An equal count proves nothing here, because these jobs may have missed the entry.
  while (!jobs->empty() && CountEvents(plan->events) > entry_->events) {
    ASSIGN_OR_RETURN(plan->events, Apply(*jobs->front(), plan->events));
    jobs->erase(jobs->begin());
  }
  if (Crc32c(EncodeChunkValue(plan->events)) == entry_->value_crc) return OkStatus();
  if (is_reached) {
    return AlreadyExists("chunk {} is listed with other bytes, which only an admin can replace",
                         ToString(entry_->key));
  }
  return DataLoss(
      "the cluster has lost what a deletion left of this chunk, and no longer lists that "
      "deletion: repeat the deletion, and then this command");
}

StatusOr<SharedBytes> ChunkRefill::Get(const ChunkKey& at) const {
  return store_->GetChunks(request_.bucket, {{.key = at}})->Next();
}

// Whether the chunk's bytes have outlasted its manifest. It is then younger than the deletions that
// have met no loss.
StatusOr<bool> ChunkRefill::HasSurvived(const JobList& jobs) const {
  if (chunk_.written_at != 0 || std::ranges::all_of(jobs, &Job::met_loss)) return false;
  const Status status = Get(key()).status();
  if (status.code() == StatusCode::kNotFound || status.code() == StatusCode::kDataLoss) {
    return false;
  }
  RETURN_IF_ERROR(status);
  return true;
}

// Whether a key that is removed only on its own replicas has a known cause: a listed job, or the
// removal of a dictionary.
bool ChunkRefill::MayIgnoreRemoval() const {
  const ByteSpan value = chunk_.value.view();
  return entry_ || request_.as_of || request_.source == RefillRequest::Source::kFile ||
         DictionaryIdOf(value) != 0 || Crc32c(value) != chunk_.info.value_crc ||
         std::ranges::any_of(*deletions_, [this](const Job& job) { return IsOlderThan(job); });
}

ChunkInfo ChunkRefill::Describe(const Plan& plan, ByteSpan value) const {
  return {.key = plan.key,
          .events = CountEvents(plan.events),
          .raw_bytes = chunk_.info.raw_bytes,
          .value_bytes = static_cast<std::uint32_t>(value.size()),
          .value_crc = Crc32c(value)};
}

// A successor has no dictionary.
Bytes ChunkRefill::Encode(const Plan& plan) const {
  const ByteSpan value = chunk_.value.view();
  const bool is_same = plan.key == key() && plan.events == events_ &&
                       (!entry_ || entry_->value_crc == Crc32c(value));
  return is_same ? Bytes(value) : EncodeChunkValue(plan.events);
}

// The plan's key holds bytes that no manifest lists: those of a lost manifest, or of an interrupted
// refill. Returns their entry if they hold the plan's events. If they are a remainder of the chunk,
// the plan loses the events that they lack.
StatusOr<std::optional<ChunkInfo>> ChunkRefill::Adopt(Plan* plan, bool* is_remainder) const {
  const StatusOr<SharedBytes> value = Get(plan->key);
  const StatusOr<Bytes> theirs =
      value.ok() ? opener_->Open(request_.bucket, plan->key, value->view()) : value.status();
  const StatusCode code = theirs.status().code();
  if (code == StatusCode::kNotFound || code == StatusCode::kDataLoss) {
    return std::optional<ChunkInfo>();
  }
  RETURN_IF_ERROR(theirs.status());
  if (HasOnlyLinesOf(*theirs, events_)) {
    *is_remainder = true;
    if (!request_.as_of) plan->events = CommonEvents(plan->events, *theirs);
  } else if (plan->key == key() && !HasOnlyLinesOf(events_, *theirs)) {
    return AlreadyExists("chunk {} holds other events", ToString(key()));
  }
  if (plan->events.empty() || plan->events != *theirs) return std::optional<ChunkInfo>();
  return std::optional(Describe(*plan, value->view()));
}

// Moves the plan to the first key that takes its events. nullopt: none is left.
StatusOr<std::optional<ChunkInfo>> ChunkRefill::Put(Plan* plan) const {
  bool is_explained = true;  // every removal on the chain so far
  for (int i = 0; i < kMaxNextNumbers; ++i, plan->Step()) {
    if (plan->events.empty()) return std::optional<ChunkInfo>();
    Bytes value = Encode(*plan);
    const ChunkInfo info = Describe(*plan, value);
    // A manifest keeps the first entry of a key, and so do the copies of the bucket.
    const ChunkInfo& known = entry_ ? *entry_ : chunk_.info;
    if (Contains(removed_, info.key) || Contains(others_, info.key)) continue;
    if (known.key == info.key && known.value_crc != info.value_crc) continue;
    if (is_explained) {
      const Status put = store_->PutChunk(request_.bucket, info.key, std::move(value));
      if (put.ok()) return std::optional(info);
      if (KeyConflictOf(put) == KeyConflict::kNone) return put;
      if (KeyConflictOf(put) == KeyConflict::kRemoved) is_explained = MayIgnoreRemoval();
    } else if (const Status got = Get(info.key).status(); !got.ok() && !SaysRemoved(got)) {
      if (got.code() != StatusCode::kNotFound) return got;
      return DataLoss(
          "a deletion that the cluster no longer lists has changed this chunk: repeat the "
          "deletion, and then this command");
    }
    if (entry_ && entry_->key == info.key) continue;
    ASSIGN_OR_RETURN(const std::optional<ChunkInfo> adopted, Adopt(plan, &is_explained));
    if (adopted) return adopted;
  }
  return FailedPrecondition("chunk {} was replaced too often", ToString(key()));
}

Status ChunkRefill::CommitPlan(Plan plan) {
  ASSIGN_OR_RETURN(stored_, Put(&plan));
  if (!stored_) plan.Step();  // as a deletion does, against a rival's remainder
  const bool undoes = stored_ && request_.as_of && !plan.removed.empty() &&
                      (!entry_ || stored_->events > entry_->events);
  if (undoes) plan.removed.push_back(RestoreMarkOf(stored_->key));
  Commit commit{.bucket = request_.bucket, .epoch = key().epoch, .dc = key().dc};
  for (const ChunkKey& removed : plan.removed) {
    // A replica refuses a new successor beside a removal that it has.
    if (Contains(removed_, removed) || Contains(others_, removed)) continue;
    commit.chunks.push_back(RemovalLine(removed));
  }
  if (stored_) commit.chunks.push_back(*stored_);
  return commit.chunks.empty() ? OkStatus() : store_->CommitSecond(std::move(commit));
}

Status ChunkRefill::Attempt(JobList jobs) {
  RETURN_IF_ERROR(List());
  stored_.reset();
  const auto has_met_no_loss = [](const Job* job) { return !job->met_loss; };
  Plan plan{.key = entry_ ? entry_->key : key(), .events = events_, .removed = predecessors_};
  if (is_repeat() && removed_crc_ && !HasCrc(*removed_crc_)) {
    return AlreadyExists("chunk {} has held other events", ToString(key()));
  }
  if (entry_) {
    const bool is_own = HasCrc(entry_->value_crc);
    if (!is_own && entry_->key == key() &&
        (is_repeat() || entry_->raw_bytes != chunk_.info.raw_bytes)) {
      return AlreadyExists("chunk {} is listed with other events", ToString(key()));
    }
    // A listed chunk is not a stored chunk. A get could not tell without recording a loss.
    const Status listed = store_->CommitSecond({request_.bucket, key().epoch, key().dc, {*entry_}});
    if (listed.ok()) {
      stored_ = entry_;
      std::erase_if(jobs, has_met_no_loss);
      return is_own || request_.is_admin ? Rewrite(jobs) : OkStatus();
    }
    if (!HasReason(listed, ErrorReason::kChunkNotStored) &&
        !HasReason(listed, ErrorReason::kChunkDiffers)) {
      return listed;
    }
    RETURN_IF_ERROR(CatchUpWithEntry(&jobs, &plan));
  } else if (Contains(removed_, key()) && !WasSweptUnsent()) {
    ASSIGN_OR_RETURN(const Bytes left, is_repeat() ? Apply(jobs, events_) : Bytes());
    is_stored_ = left.empty();
    return OkStatus();
  } else {
    ASSIGN_OR_RETURN(const bool has_survived, HasSurvived(jobs));
    if (has_survived) std::erase_if(jobs, has_met_no_loss);
  }
  // Each deletion takes one key, so that the keys equal those in the copies that have seen it.
  for (const Job* const job : jobs) {
    ASSIGN_OR_RETURN(Bytes left, Apply(*job, plan.events));
    if (CountEvents(left) == CountEvents(plan.events)) continue;
    // The chunk may be younger. Other copies would follow its removal, and destroy it.
    if (left.empty() && !job->met_loss && chunk_.written_at == 0) return OkStatus();
    plan.events = std::move(left);
    plan.Step();
  }
  is_stored_ = !is_repeat() || plan.events != events_;
  return is_stored_ ? CommitPlan(std::move(plan)) : OkStatus();
}

Status ChunkRefill::Store(const std::vector<Job>& deletions) {
  deletions_ = &deletions;
  const JobList jobs = FindApplying(deletions);
  is_stored_ = !is_repeat() || !jobs.empty();
  if (!is_stored_) return OkStatus();
  ASSIGN_OR_RETURN(events_, opener_->Open(request_.bucket, key(), chunk_.value.view()));
  count_ = CountEvents(events_);
  if (is_repeat()) {
    ASSIGN_OR_RETURN(const Bytes left, Apply(jobs, events_));
    is_stored_ = CountEvents(left) != count_;
    if (!is_stored_) return OkStatus();
  }
  Status status;
  for (int attempt = 0; attempt < kMaxRefillAttempts; ++attempt) {
    status = Attempt(jobs);
    const ErrorReason reason = FactsOf(status).reason;
    if (reason != ErrorReason::kRivalDeletion && reason != ErrorReason::kNumberRemoved &&
        reason != ErrorReason::kChunkNotStored && reason != ErrorReason::kChunkDiffers) {
      return status;
    }
  }
  return Unavailable("chunk {} keeps changing: {}", ToString(key()), Message(status));
}

Status ChunkRefill::CatchUp(const std::vector<Job>& deletions) {
  JobList jobs = FindApplying(deletions);
  std::erase_if(jobs, [this](const Job* job) {
    return std::ranges::contains(*deletions_, job->name, &Job::name);
  });
  deletions_ = &deletions;
  return Rewrite(jobs);
}

}  // namespace

// A deletion is stored before it lists a second. So it either finds a chunk that was committed
// here, or the second read of the jobs finds the deletion.
std::vector<StatusOr<Refilled>> Refill(BucketStore* store, const RefillRequest& request,
                                       std::span<const OldChunk> chunks, const RunTasks& run) {
  ChunkOpener opener(store);
  std::vector<ChunkRefill> refills;
  refills.reserve(chunks.size());
  for (const OldChunk& chunk : chunks) refills.emplace_back(&opener, request, chunk);
  std::vector<Status> statuses(chunks.size());
  const auto pass = [&](const StatusOr<std::vector<Job>>& deletions, auto step) {
    const auto task = [&](std::size_t i) {
      if (!statuses[i].ok()) return;
      statuses[i] = deletions.ok() ? (refills[i].*step)(*deletions) : deletions.status();
    };
    if (run) return run(chunks.size(), task);
    for (std::size_t i = 0; i < chunks.size(); ++i) task(i);
  };
  const StatusOr<std::vector<Job>> before = ReadDeletions(store, request);
  pass(before, &ChunkRefill::Store);
  if (std::ranges::any_of(refills, [](const auto& one) { return one.result().is_stored; })) {
    pass(ReadDeletions(store, request), &ChunkRefill::CatchUp);
  }
  std::vector<StatusOr<Refilled>> results;
  results.reserve(chunks.size());
  for (std::size_t i = 0; i < chunks.size(); ++i) {
    results.push_back(statuses[i].ok() ? StatusOr<Refilled>(refills[i].result()) : statuses[i]);
  }
  return results;
}

}  // namespace carillon
