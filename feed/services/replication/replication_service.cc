#include "feed/services/replication/replication_service.h"

#include <algorithm>
#include <atomic>
#include <mutex>

#include "base/model/loss_warning.h"
#include "base/text/units.h"
#include "base/time/backoff.h"
#include "feed/missed_seconds.h"
#include "feed/services/cluster/source_losses.h"
#include "feed/services/replication/deletions_to_repeat.h"

namespace carillon {
namespace {

constexpr Duration kReplicationTick = std::chrono::milliseconds(250);
constexpr Duration kLongestRetry = std::chrono::seconds(2);
constexpr Duration kLongestReportPause = std::chrono::seconds(15);
// A failure that passes sooner is not reported: a node restarts, or a deletion races with a read.
constexpr Duration kTroubleAfter = std::chrono::seconds(5);
constexpr int kReportsPerUpkeep = 4;  // its lists cross the link
constexpr std::size_t kMaxTroubleBytes = 1000;

// Runs a Replicator on a thread, so that reports and their round trips delay no new second.
class ReplicationWorker {
 public:
  struct State {
    ReplicationProgress progress;
    Status failure;  // of the last step
    std::uint64_t chunks = 0;
    std::uint64_t value_bytes = 0;
    std::uint64_t conflicts = 0;
    std::string first_conflict;
  };

  ReplicationWorker(ReplicationLink* link, const ReplicationOptions& options)
      : environment_(link->environment()),
        source_(link->SourceSide()),
        target_(link->TargetToFill(/*is_home=*/false)),
        replicator_(&source_, &target_, environment_, options),
        thread_(environment_->Start([this] { Loop(); })) {}
  ~ReplicationWorker() { is_ending_ = true; }

  // Before this call the worker only repeats the seal.
  void StartCopying() { is_copying_ = true; }
  State state() const {
    const std::lock_guard lock(mutex_);
    return state_;
  }

 private:
  void Loop() {
    std::uint64_t failures = 0;
    for (Duration pause{}; environment_->SleepUntil(environment_->Now() + pause, is_ending_);) {
      const StatusOr<Duration> next = is_copying_ ? replicator_.Step() : kReplicationTick / 10;
      Status status = next.status();
      status.Update(replicator_.Seal());
      failures = status.ok() ? 0 : failures + 1;
      pause = status.ok() ? std::min(*next, kLongestRetry)
                          : BackoffAfter(failures, kReplicationTick, kLongestRetry);
      Publish(status);
      if (IsSourceRemoved(status)) return;
    }
  }

  void Publish(const Status& failure) {
    const CopyTotals& totals = replicator_.totals();
    State state{.progress = replicator_.progress(),
                .failure = failure,
                .chunks = totals.chunks,
                .value_bytes = totals.value_bytes,
                .conflicts = totals.conflicts.size()};
    if (!totals.conflicts.empty()) state.first_conflict = ToString(*totals.conflicts.begin());
    const std::lock_guard lock(mutex_);
    state_ = std::move(state);
  }

  Environment* const environment_;
  ClusterSide source_;
  RefillTarget target_;
  Replicator replicator_;
  std::atomic<bool> is_ending_{false};
  std::atomic<bool> is_copying_{false};
  mutable std::mutex mutex_;  // guards `state_`
  State state_;
  const std::unique_ptr<Environment::Thread> thread_;
};

// A replication between the two clusters that answer at its start. It reads the source's status,
// and reports to the target.
class ReplicationRun {
 public:
  ReplicationRun(ReplicationLink* link, const ReplicationService::Console& console)
      : options_(link->options()), link_(link), console_(console) {}

  // Finds or creates the status. `earlier`: of this process' last run, whose target may be gone.
  Status SetUp(const std::optional<v1::Copy>& earlier);
  const v1::Copy& report() const { return report_; }
  // OK: it was stopped. ABORTED: one of the clusters was replaced.
  Status Run();

 private:
  Status Check(const ReplicationWorker::State& state);
  Status RunUpkeep();
  Status RefuseRemovedSource();
  void NoteTrouble(const Status& trouble);
  Epoch FirstUncopied() const;
  void WarnOfMissedSeconds();
  Status NoteSourceLosses();
  void AnnounceRefill(const std::vector<BucketLoss>& losses);
  void Report(const ReplicationWorker::State& state);
  Instant Now() const { return link_->environment()->Now(); }
  Duration ReportPause() const {
    return std::min(kLongestReportPause,
                    Duration(std::chrono::seconds(options_.max_lag_seconds)) / 4);
  }

  const LinkOptions& options_;
  ReplicationLink* const link_;
  const ReplicationService::Console& console_;
  v1::Copy report_;
  v1::Copy reported_;
  std::optional<Instant> trouble_since_;
  Instant report_at_ = Instant::min();
  Instant earliest_report_at_ = Instant::min();
  Instant upkeep_at_ = Instant::min();
  std::set<std::string> unreplicated_dcs_;  // that it has warned of
  bool has_checked_ = false;
  std::string missing_dc_;  // why --dc looks mistaken
  MissedSeconds missed_;
  SourceLosses losses_;
  std::optional<Epoch> uncopied_;     // FirstUncopied when `losses_` last saw the source
  std::vector<BucketLoss> refilled_;  // the target's losses that it has announced
};

Status ReplicationRun::SetUp(const std::optional<v1::Copy>& earlier) {
  ASSIGN_OR_RETURN(const std::optional<v1::Copy> stored, link_->FindStatus());
  if (stored) {
    report_ = *stored;
    report_.clear_trouble();
    report_.clear_losses();
  } else {
    ASSIGN_OR_RETURN(report_, link_->MakeStatus());
    RETURN_IF_ERROR(link_->UpdateFromSource(&report_));
    if (earlier) {  // its last seal may have reached the new target
      report_.mutable_replication()->set_writer(earlier->replication().writer());
      report_.mutable_replication()->set_since(earlier->replication().since());
    } else {
      RETURN_IF_ERROR(link_->CheckNotWrittenHere());
    }
    HourSchedule hours;
    ClusterSide source = link_->SourceSide();
    ClusterSide target = link_->TargetSide();
    RETURN_IF_ERROR(Copier(&source, &target, link_->environment(), {}).Refresh(&hours));
  }
  if (report_.replication().source_removed()) return RefuseRemovedSource();
  if (options_.since) report_.mutable_replication()->set_since(options_.since->value());
  report_.set_peer(options_.source_name);
  report_.set_max_lag_seconds(options_.max_lag_seconds);
  // Before the next check: of two services that form a circle, one then sees the other.
  return Annotate(link_->Report(report_), "target");
}

Status ReplicationRun::RefuseRemovedSource() {
  Status refusal = FailedPrecondition(
      "the source's bucket '{}' was removed, and the deletion of its chunks is not copied to the "
      "target. To replicate a new or restored bucket of that name, run carillon replicate remove "
      "{}, and start again",
      report_.bucket(), report_.name());
  report_.mutable_replication()->set_source_removed(true);
  report_.set_trouble(std::string(Message(refusal)));
  // If this fails, the next start finds the source's job.
  (void)link_->Report(report_);
  return refusal;
}

Status ReplicationRun::Check(const ReplicationWorker::State& state) {
  if (!has_checked_ || state.failure.code() == StatusCode::kNotFound) {
    RETURN_IF_ERROR(link_->CheckClusters());
    ASSIGN_OR_RETURN(const bool is_removed, link_->IsSourceBucketRemoved(report_));
    if (is_removed) return RefuseRemovedSource();
  }
  RETURN_IF_ERROR(link_->UpdateFromSource(&report_));
  RETURN_IF_ERROR(NoteSourceLosses());
  const Deletions known = report_.replication().deletions_to_repeat();
  RETURN_IF_ERROR(link_->FindDeletionsToRepeat(&report_, state.progress.applied_until));
  for (const v1::Deletion& deletion : report_.replication().deletions_to_repeat()) {
    if (std::ranges::count(known, deletion.job(), &v1::Deletion::job) != 0) continue;
    console_.Warn(DescribeDeletionToRepeat(report_, deletion));
  }
  if (!has_checked_ || !missing_dc_.empty()) {
    ASSIGN_OR_RETURN(missing_dc_, link_->DescribeMissingDc());
  }
  has_checked_ = true;
  return Now() < upkeep_at_ ? OkStatus() : RunUpkeep();
}

Status ReplicationRun::RunUpkeep() {
  RETURN_IF_ERROR(link_->RetireDictionaries());
  ASSIGN_OR_RETURN(const std::set<std::string> dcs, link_->FindUnreplicatedDcs());
  for (const std::string& dc : dcs) {
    if (!unreplicated_dcs_.insert(dc).second) continue;
    console_.Warn(
        fmt::format("the source has new events of dc {}, which no service copies here: run "
                    "carillon replicate for that dc",
                    dc));
  }
  upkeep_at_ = Now() + kReportsPerUpkeep * ReportPause();
  return OkStatus();
}

void ReplicationRun::NoteTrouble(const Status& trouble) {
  const Instant now = Now();
  if (trouble.ok()) {
    if (!report_.trouble().empty()) console_.print("the replication works again");
    trouble_since_.reset();
    return report_.clear_trouble();
  }
  if (!trouble_since_) trouble_since_ = now;
  if (now - *trouble_since_ < kTroubleAfter) return;
  std::string text(Message(trouble).substr(0, kMaxTroubleBytes));
  std::erase_if(text, [](char c) { return c < ' ' || c > '~'; });  // the cut may split a character
  if (report_.trouble().empty()) console_.print(text + "; retrying");
  report_.set_trouble(text);
}

Epoch ReplicationRun::FirstUncopied() const {
  const v1::Replication& link = report_.replication();
  return Epoch(std::max({report_.current_at(), link.complete_to() + 1, link.since()}));
}

// The worker may have passed removed seconds since the last call, so the progress of then counts.
Status ReplicationRun::NoteSourceLosses() {
  const BucketEdges& edges = link_->source_edges();
  if (!uncopied_) {
    ASSIGN_OR_RETURN(uncopied_,
                     link_->FindFirstUncopied(edges, Epoch(report_.replication().since())));
  }
  losses_.Observe(edges, *uncopied_, link_->environment()->NowSeconds());
  uncopied_ = std::max(FirstUncopied(), edges.removed_before);
  const std::string note = losses_.Describe("this replication", options_.bucket);
  if (note == (report_.losses().empty() ? "" : report_.losses(0))) return OkStatus();
  report_.clear_losses();
  report_at_ = earliest_report_at_;
  if (note.empty()) return OkStatus();
  report_.add_losses(note);
  console_.Warn(note);
  return OkStatus();
}

void ReplicationRun::AnnounceRefill(const std::vector<BucketLoss>& losses) {
  if (losses.empty() || std::exchange(refilled_, losses) == losses) return;
  console_.print(
      fmt::format("bucket {} has a loss, and has again all events of dc {} that the source has; {}",
                  options_.bucket, options_.dc, AdviceToCloseLoss(options_.bucket)));
}

// Before the report takes the worker's progress, which passes over expired seconds.
void ReplicationRun::WarnOfMissedSeconds() {
  const v1::Replication& link = report_.replication();
  if (!has_checked_ || report_.current_at() == 0) return;
  const std::uint64_t now = link_->environment()->NowSeconds();
  missed_.Observe(FirstUncopied(), link.source_ttl_seconds(), now);
  if (const auto missed = missed_.TakeReport(now)) {
    console_.Warn(DescribeMissed("this replication", options_.bucket, *missed));
  }
}

// Regularly, and soon after a change that an admin waits for.
void ReplicationRun::Report(const ReplicationWorker::State& state) {
  const ReplicationProgress& progress = state.progress;
  if (state.conflicts > report_.conflicts()) {
    console_.Warn(
        fmt::format("the target has other bytes under {} of the source's chunk keys, such as {}",
                    state.conflicts, state.first_conflict));
  }
  report_.set_current_at(std::max(report_.current_at(), progress.current_at));
  report_.set_pending_hours(progress.pending_hours);
  report_.set_pending_bytes(progress.pending_bytes);
  report_.set_copied_chunks(state.chunks);
  report_.set_copied_bytes(state.value_bytes);
  report_.set_conflicts(state.conflicts);
  report_.set_first_conflict(state.first_conflict);
  if (progress.complete_to != Epoch()) {
    report_.mutable_replication()->set_complete_to(progress.complete_to.value());
  }
  const bool has_news = report_.trouble().empty() != reported_.trouble().empty() ||
                        report_.conflicts() != reported_.conflicts() ||
                        report_.current_at() > reported_.current_at() + options_.max_lag_seconds;
  const Instant now = Now();
  if (now < (has_news ? earliest_report_at_ : report_at_)) return;
  earliest_report_at_ = report_at_ = now + std::chrono::seconds(1);
  // The worker meets the target's failures too, and the nodes notice missing reports.
  if (!link_->Report(report_).ok()) return;
  reported_ = report_;
  report_at_ = now + ReportPause();
}

Status ReplicationRun::Run() {
  const v1::Replication& link = report_.replication();
  ReplicationWorker worker(link_, {.dc = options_.dc,
                                   .since = Epoch(link.since()),
                                   .source_removed_at = link.source_removed_at(),
                                   .writer = WriterOfReplication(report_),
                                   .bytes_per_second = options_.bytes_per_second});
  Status checked;
  std::optional<Instant> checked_at;
  do {
    const ReplicationWorker::State state = worker.state();
    if (IsSourceRemoved(state.failure)) return RefuseRemovedSource();
    const bool is_healthy = checked.ok() && state.failure.ok();
    const Duration pause = is_healthy ? ReportPause() : kLongestRetry;
    if (!checked_at || Now() >= *checked_at + pause) {
      checked = Check(state);
      checked_at = Now();
      const StatusCode code = checked.code();
      if (code == StatusCode::kAborted || code == StatusCode::kFailedPrecondition) return checked;
      if (checked.ok()) worker.StartCopying();
    }
    Status trouble = state.failure;
    trouble.Update(checked);
    trouble.Update(state.progress.left_out);
    if (state.chunks != 0) missing_dc_.clear();
    if (!missing_dc_.empty()) trouble.Update(NotFound("{}", missing_dc_));
    NoteTrouble(trouble);
    WarnOfMissedSeconds();
    AnnounceRefill(state.progress.refilled_losses);
    Report(state);
  } while (!console_.wait_until(Now() + kReplicationTick));
  return OkStatus();
}

// The second just before the edge had an event that was removed early. Other events prove nothing,
// because a run after the removal may have copied them.
StatusOr<bool> LacksRemovedEvent(ReplicationLink* link, const BucketEdges& source) {
  const LinkOptions& options = link->options();
  const Epoch last(source.removed_before.value() - 1);
  ClusterSide target = link->TargetSide();
  ASSIGN_OR_RETURN(const NamedBucket bucket, target.GetBucket());
  if (last < bucket.edges.value_or(BucketEdges()).shown) return false;
  ASSIGN_OR_RETURN(const SidePage page,
                   target.ListSeconds({last, source.removed_before}, {.dc = options.dc},
                                      CopySide::Detail::kLines));
  return page.seconds.empty();
}

// False: the source has none.
StatusOr<bool> WarnOfSourceLosses(ReplicationLink* link, ClusterSide* source,
                                  const ReplicationService::Console& console) {
  const LinkOptions& options = link->options();
  ASSIGN_OR_RETURN(const NamedBucket bucket, source->GetBucket());
  const BucketEdges edges = bucket.edges.value_or(BucketEdges());
  const Epoch since = options.since.value_or(Epoch());
  ASSIGN_OR_RETURN(Epoch oldest, link->FindFirstUncopied(edges, since));
  if (oldest != since && edges.WasRemovedEarly({since, kEveryEpoch.limit})) {
    ASSIGN_OR_RETURN(const bool has_missed, LacksRemovedEvent(link, edges));
    if (has_missed) oldest = since;
  }
  SourceLosses losses;
  losses.Observe(edges, oldest, link->environment()->NowSeconds());
  const std::string note = losses.Describe("this replication", options.bucket);
  if (!note.empty()) console.Warn(note);
  return !note.empty();
}

}  // namespace

StatusOr<bool> ReplicationService::Serve(ReplicationLink* link) {
  const LinkOptions& options = link->options();
  ReplicationRun run(link, console_);
  Status status = run.SetUp(earlier_);
  if (status.ok()) {
    console_.print(fmt::format("replicating dc {} of bucket {} from {}", options.dc, options.bucket,
                               options.source_name));
    earlier_ = run.report();
    status = run.Run();
    if (status.ok()) return false;
    if (status.code() != StatusCode::kAborted) return status;
  }
  // A cluster that replaces another may not have its buckets and users yet.
  const bool may_pass =
      IsAway(status) || (earlier_ && status.code() != StatusCode::kFailedPrecondition);
  if (!may_pass) return status;
  if (std::exchange(printed_failure_, Message(status)) != printed_failure_) {
    console_.print(printed_failure_ + "; retrying");
  }
  return !console_.wait_until(link->environment()->Now() + kLongestRetry);
}

StatusOr<ReplicationService::PassResult> ReplicationService::CopyOnce(ReplicationLink* link) const {
  const LinkOptions& options = link->options();
  const Clock* const clock = link->environment();
  ASSIGN_OR_RETURN(v1::Copy status, link->MakeStatus());
  Bandwidth bandwidth(options.bytes_per_second);
  CopyOptions copy{.range = {.first = options.since.value_or(Epoch()), .limit = kEveryEpoch.limit},
                   .filter = {.dc = options.dc},
                   .source_removed_at = status.replication().source_removed_at(),
                   .repeats_from = Epoch()};
  copy.before_batch = [&](std::uint64_t bytes) {
    if (console_.wait_until(std::max(bandwidth.free_at(), clock->Now()))) {
      return Cancelled("stopped: run the command again to go on");
    }
    bandwidth.Use(bytes, clock->Now());
    return OkStatus();
  };
  if (options.bytes_per_second != 0) copy.batch_bytes = options.bytes_per_second / 2;
  ClusterSide source = link->SourceSide();
  RefillTarget target = link->TargetToFill(/*is_home=*/true);
  ASSIGN_OR_RETURN(const bool has_losses, WarnOfSourceLosses(link, &source, console_));
  Copier copier(&source, &target, clock, copy);
  HourSchedule hours;
  RETURN_IF_ERROR(copier.RunPass(&hours));
  if (copier.totals().chunks == 0) {
    ASSIGN_OR_RETURN(const std::string missing, link->DescribeMissingDc());
    if (!missing.empty()) console_.Warn(missing);
  }
  RETURN_IF_ERROR(link->RetireDictionaries());
  RETURN_IF_ERROR(link->FindDeletionsToRepeat(&status, /*applied_until=*/0));
  const Deletions& to_repeat = status.replication().deletions_to_repeat();
  for (const v1::Deletion& one : to_repeat) console_.Warn(DescribeDeletionToRepeat(status, one));
  CopyTotals totals = copier.totals();
  if (const std::uint64_t deleted = target.deleted_events(); deleted > 0) {
    totals.events -= std::min(totals.events, deleted);
    console_.print(
        fmt::format("left out {} that bucket {} has deleted: the copy has missed that deletion",
                    Counted(deleted, "event"), options.bucket));
  }
  if (totals.lost > 0) {
    console_.Warn(
        fmt::format("the target lacks {} that the source has lost, such as {}: refill the source, "
                    "or run {} there",
                    Counted(totals.lost, "chunk"), ToString(totals.last_lost),
                    CommandToCloseLoss(options.bucket)));
  }
  for (const std::string& rest : target.DescribeRest(copy.range, copy.filter).sentences) {
    console_.Warn(rest);
  }
  const bool lacks_chunks = totals.left_out + totals.lost > 0 || has_losses;
  return PassResult{totals, totals.conflicts.empty() && !lacks_chunks && to_repeat.empty()};
}

}  // namespace carillon
