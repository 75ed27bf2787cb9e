#include <algorithm>
#include <atomic>
#include <mutex>

#include <fmt/ranges.h>

#include "base/process/mailbox_thread.h"
#include "base/time/backoff.h"
#include "tools/carillon/deletions_to_repeat.h"
#include "tools/carillon/replication_link.h"
#include "tools/carillon/session.h"
#include "tools/carillon/stop_signal.h"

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
      : replicator_(link->source(), link->target(), &SystemClock(), options) {
    thread_.Start([this] { Loop(); });
  }

  // Until then it only repeats the seal.
  void StartCopying() { is_copying_ = true; }
  State state() const {
    const std::lock_guard lock(mutex_);
    return state_;
  }

 private:
  void Loop() {
    std::uint64_t failures = 0;
    for (Duration pause{}; thread_.Pause(pause);) {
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

  Replicator replicator_;
  std::atomic<bool> is_copying_{false};
  mutable std::mutex mutex_;  // guards `state_`
  State state_;
  MailboxThread<> thread_;
};

// A replication between the two clusters that answer at its start. It reads the source's status,
// and reports to the target.
class ReplicationRun {
 public:
  ReplicationRun(const LinkOptions& options, ReplicationLink* link, StopSignal* stop)
      : options_(options), link_(link), stop_(stop) {}

  // Finds or creates the status. `earlier`: of this process' last run, whose target may be gone.
  Status SetUp(const std::optional<v1::Copy>& earlier);
  const v1::Copy& report() const { return report_; }
  // OK: it was stopped. ABORTED: one of the clusters was replaced.
  Status Run();

 private:
  Status Check(const Status& failure);
  Status RunUpkeep();
  Status RefuseRemovedSource();
  void NoteTrouble(const Status& trouble);
  void Report(const ReplicationWorker::State& state);
  Duration ReportPause() const {
    return std::min(kLongestReportPause,
                    Duration(std::chrono::seconds(options_.max_lag_seconds)) / 4);
  }

  const LinkOptions& options_;
  ReplicationLink* const link_;
  StopSignal* const stop_;
  v1::Copy report_;
  v1::Copy reported_;
  std::optional<Instant> trouble_since_;
  Instant report_at_ = Instant::min();
  Instant earliest_report_at_ = Instant::min();
  Instant upkeep_at_ = Instant::min();
  std::set<std::string> unreplicated_dcs_;  // that it has warned of
  bool has_checked_ = false;
  std::string missing_dc_;  // why --dc looks mistaken
};

Status ReplicationRun::SetUp(const std::optional<v1::Copy>& earlier) {
  ASSIGN_OR_RETURN(const std::optional<v1::Copy> stored, link_->FindStatus());
  if (stored) {
    report_ = *stored;
    report_.clear_trouble();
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
    RETURN_IF_ERROR(Copier(link_->source(), link_->target(), &SystemClock(), {}).Refresh(&hours));
  }
  if (report_.replication().source_removed()) return RefuseRemovedSource();
  if (options_.since) report_.mutable_replication()->set_since(options_.since->value());
  report_.set_peer(fmt::format("{}", fmt::join(options_.source.endpoints, ",")));
  report_.set_max_lag_seconds(options_.max_lag_seconds);
  // Before the next check: of two services that form a circle, one then sees the other.
  return Annotate(link_->target_catalog()->ReportCopy(report_), "target");
}

Status ReplicationRun::RefuseRemovedSource() {
  Status refusal = FailedPrecondition(
      "the source's bucket '{}' was removed, and its removals are not copied. To replicate a new "
      "or restored bucket of that name, run carillon replicate remove {}, and start again",
      report_.bucket(), report_.name());
  report_.mutable_replication()->set_source_removed(true);
  report_.set_trouble(std::string(Message(refusal)));
  // If this fails, the next start finds the source's job.
  (void)link_->target_catalog()->ReportCopy(report_);
  return refusal;
}

Status ReplicationRun::Check(const Status& failure) {
  if (!has_checked_ || failure.code() == StatusCode::kNotFound) {
    RETURN_IF_ERROR(link_->CheckClusters());
    ASSIGN_OR_RETURN(const bool is_removed, link_->IsSourceBucketRemoved(report_));
    if (is_removed) return RefuseRemovedSource();
  }
  RETURN_IF_ERROR(link_->UpdateFromSource(&report_));
  const Deletions known = report_.replication().deletions_to_repeat();
  RETURN_IF_ERROR(link_->FindDeletionsToRepeat(&report_));
  for (const v1::Deletion& deletion : report_.replication().deletions_to_repeat()) {
    if (std::ranges::count(known, deletion.job(), &v1::Deletion::job) != 0) continue;
    PrintWarning(DescribeDeletionToRepeat(report_, deletion));
  }
  if (!has_checked_ || !missing_dc_.empty()) {
    ASSIGN_OR_RETURN(missing_dc_, link_->DescribeMissingDc());
  }
  has_checked_ = true;
  return SystemClock().Now() < upkeep_at_ ? OkStatus() : RunUpkeep();
}

Status ReplicationRun::RunUpkeep() {
  RETURN_IF_ERROR(link_->RetireDictionaries());
  ASSIGN_OR_RETURN(const std::set<std::string> dcs, link_->FindUnreplicatedDcs());
  for (const std::string& dc : dcs) {
    if (!unreplicated_dcs_.insert(dc).second) continue;
    PrintWarning(
        fmt::format("the source has new events of dc {}, which no service copies here", dc));
  }
  upkeep_at_ = SystemClock().Now() + kReportsPerUpkeep * ReportPause();
  return OkStatus();
}

void ReplicationRun::NoteTrouble(const Status& trouble) {
  const Instant now = SystemClock().Now();
  if (trouble.ok()) {
    if (!report_.trouble().empty()) PrintError("the replication works again");
    trouble_since_.reset();
    return report_.clear_trouble();
  }
  if (!trouble_since_) trouble_since_ = now;
  if (now - *trouble_since_ < kTroubleAfter) return;
  std::string text(Message(trouble).substr(0, kMaxTroubleBytes));
  std::erase_if(text, [](char c) { return c < ' ' || c > '~'; });  // the cut may split a character
  if (report_.trouble().empty()) PrintError(text + "; retrying");
  report_.set_trouble(text);
}

// Regularly, and soon after a change that an admin waits for.
void ReplicationRun::Report(const ReplicationWorker::State& state) {
  const ReplicationProgress& progress = state.progress;
  if (state.conflicts > report_.conflicts()) {
    PrintWarning(fmt::format("the target has other bytes under {} of the source's keys, such as {}",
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
  const Instant now = SystemClock().Now();
  if (now < (has_news ? earliest_report_at_ : report_at_)) return;
  earliest_report_at_ = report_at_ = now + std::chrono::seconds(1);
  // The worker meets the target's failures too, and the nodes notice missing reports.
  if (!link_->target_catalog()->ReportCopy(report_).ok()) return;
  reported_ = report_;
  report_at_ = now + ReportPause();
}

Status ReplicationRun::Run() {
  const v1::Replication& link = report_.replication();
  ReplicationWorker worker(link_, {.dc = options_.dc,
                                   .since = Epoch(link.since()),
                                   .source_removed_at = link.source_removed_at(),
                                   .writer = link.writer(),
                                   .bytes_per_second = options_.bytes_per_second});
  Status checked;
  std::optional<Instant> checked_at;
  do {
    const ReplicationWorker::State state = worker.state();
    if (IsSourceRemoved(state.failure)) return RefuseRemovedSource();
    const bool is_well = checked.ok() && state.failure.ok();
    const Duration pause = is_well ? ReportPause() : kLongestRetry;
    if (!checked_at || SystemClock().Now() >= *checked_at + pause) {
      checked = Check(state.failure);
      checked_at = SystemClock().Now();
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
    Report(state);
  } while (!stop_->WaitUntil(SystemClock().Now() + kReplicationTick));
  return OkStatus();
}

}  // namespace

Status RunReplicationService(const LinkOptions& options, StopSignal* stop) {
  std::optional<v1::Copy> earlier;
  std::string told;
  do {
    ASSIGN_OR_RETURN(const auto link, ReplicationLink::Connect(options));
    ReplicationRun run(options, link.get(), stop);
    Status status = run.SetUp(earlier);
    if (status.ok()) {
      PrintError(fmt::format("replicating dc {} of bucket {} from {}", options.dc, options.bucket,
                             fmt::join(options.source.endpoints, ",")));
      earlier = run.report();
      status = run.Run();
      if (status.code() != StatusCode::kAborted) return status;
    }
    // A cluster that replaces another may not have its buckets and users yet.
    const bool may_pass =
        IsAway(status) || (earlier && status.code() != StatusCode::kFailedPrecondition);
    if (!may_pass) return status;
    if (std::exchange(told, Message(status)) != told) PrintError(told + "; retrying");
  } while (!stop->WaitUntil(SystemClock().Now() + kLongestRetry));
  return OkStatus();
}

}  // namespace carillon
