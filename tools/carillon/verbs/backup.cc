#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/text/json_writer.h"
#include "base/text/units.h"
#include "base/time/backoff.h"
#include "base/time/duration_text.h"
#include "feed/services/backup/backup_passes.h"
#include "feed/services/backup/deletion_pruner.h"
#include "tools/carillon/cluster_environment.h"
#include "tools/carillon/stop_signal.h"
#include "tools/carillon/verbs/backup_support.h"
#include "tools/carillon/verbs/verbs.h"
#include "tools/load/time_argument.h"

namespace carillon {
namespace {

using backup::BackupPasses;
using backup::BackupPassResult;

const VerbText kBackupText = {
    .name = "backup",
    .group = kForAdmins,
    .description = "Save the cluster to a directory or to S3, once or as a service",
    .examples =
        "Saves events, dictionaries, views, buckets, tenants, and users while the cluster runs.\n"
        "Each run adds only what has changed, and never replaces a file. With --bucket, it saves\n"
        "the events of that bucket only. carillon restore reads the backup.\n\n"
        "The service drops deleted events after --keep-deleted. Beside --once, run backup "
        "prune.\n\n"
        "S3 settings come from ~/.aws or the environment, as for carillon export.\n\n"
        "  carillon backup s3://safe/cluster1\n"
        "  carillon backup /mnt/backup --once\n"
        "  carillon backup verify /mnt/backup --read",
};

struct BackupOptions {
  std::string destination;
  bool once = false;
  std::optional<std::string> every;
  std::optional<std::string> max_lag;
  std::optional<std::string> keep_deleted;
  bool no_accounts = false;
};

struct BackupTimes {
  Duration every = std::chrono::minutes(1);
  std::uint64_t max_lag_seconds = 0;               // 0: the cluster does not watch the backup
  std::optional<std::uint64_t> keep_deleted = {};  // in seconds; nullopt: forever
};

StatusOr<BackupTimes> BackupTimesOf(const BackupOptions& options) {
  constexpr double kLeastLagSeconds = 900;
  constexpr double kPassesOfLag = 3;
  if (options.once && options.every)
    return InvalidArgument("--once and --every exclude each other");
  ASSIGN_OR_RETURN(const double every,
                   ParseSecondsArgument("--every", options.every.value_or("1m")));
  double max_lag = options.once ? 0 : std::max(kLeastLagSeconds, kPassesOfLag * every);
  if (options.max_lag) {
    ASSIGN_OR_RETURN(max_lag, ParseSecondsArgument("--max-lag", *options.max_lag));
    if (max_lag < 1 || (!options.once && max_lag <= every)) {
      return InvalidArgument("--max-lag must be at least a second, and longer than --every");
    }
  }
  BackupTimes times{std::chrono::duration_cast<Duration>(std::chrono::duration<double>(every)),
                    static_cast<std::uint64_t>(max_lag)};
  if (!options.keep_deleted) {
    times.keep_deleted = backup::PruneRules().keep_deleted;
  } else if (options.once) {
    return InvalidArgument("--keep-deleted is for the service; after --once, run backup prune");
  } else if (*options.keep_deleted != "forever") {
    const auto seconds = ParseDurationIn(*options.keep_deleted, std::chrono::seconds(1));
    RETURN_IF_ERROR(Annotate(seconds.status(), "--keep-deleted"));
    times.keep_deleted = *seconds;
  }
  return times;
}

// Why the backup is not whole after a pass. Empty: it is.
std::string TroubleOfPass(const Session& session, const BackupPassResult& pass) {
  if (!pass.failure.ok()) return session.ExplainFailure(pass.failure);
  if (pass.incomplete_hours > 0) return Explain(pass.last_left_out);
  if (!pass.conflicts.empty()) {
    return fmt::format("the backup has {} whose saved chunk differs from the cluster's, such as {}",
                       Counted(pass.conflicts.size(), "key"), ToString(pass.conflicts.front()));
  }
  if (pass.damage.empty()) return "";
  return backup::ToString(pass.damage.front()) + " (see carillon backup verify)";
}

std::string SummaryOfPass(const Session& session, const BackupPassResult& pass) {
  if (session.json()) {
    JsonWriter json;
    json.BeginObject().Field("events", pass.events).Field("chunks", pass.chunks);
    json.Field("stored_bytes", pass.value_bytes).Field("removals", pass.removals);
    return json.Field("compared_hours", pass.compared_hours).EndObject().Take() + "\n";
  }
  return fmt::format("saved {} in {}, {}{}\n", Counted(pass.events, "event"),
                     Counted(pass.chunks, "chunk"), FormatBytes(pass.value_bytes),
                     pass.removals == 0 ? "" : ", and " + Counted(pass.removals, "removal"));
}

// Tells the cluster how far the backup is, so that the nodes can report it when it falls behind.
class BackupReporter {
 public:
  BackupReporter(Catalog* catalog, const std::string& place, const std::string& bucket,
                 std::uint64_t max_lag_seconds)
      : catalog_(catalog) {
    copy_.set_name(BackupReportName(place, bucket));
    copy_.set_kind("backup");
    copy_.set_bucket(bucket);
    copy_.set_peer(place);
    copy_.set_max_lag_seconds(max_lag_seconds);
  }

  // A restart must not hide how old the last whole pass is. A start that has failed with `trouble`
  // is reported only if the cluster knows the backup.
  void Begin(const std::string& trouble) {
    if (copy_.max_lag_seconds() == 0) return;
    const auto copies = catalog_->ListCopies().value_or(std::vector<v1::Copy>());
    const auto last = std::ranges::find(copies, copy_.name(), &v1::Copy::name);
    if (last != copies.end()) copy_.set_current_at(last->current_at());
    copy_.set_trouble(trouble);
    if (last != copies.end() || trouble.empty()) Send();
  }

  // When the last complete pass began. 0: it is not known.
  Epoch current_at() const { return Epoch(copy_.current_at()); }

  void HandleBatch(std::uint64_t bytes) {
    copy_.set_copied_bytes(copy_.copied_bytes() + bytes);
    if (SystemClock().Now() - sent_at_ >= std::chrono::minutes(1)) Send();
  }

  void HandlePass(Epoch began, const BackupPassResult& pass, const std::string& trouble) {
    if (pass.failure.ok() && pass.incomplete_hours == 0) copy_.set_current_at(began.value());
    copy_.set_pending_hours(pass.incomplete_hours);
    copy_.set_copied_chunks(copy_.copied_chunks() + pass.chunks);
    copy_.set_conflicts(pass.conflicts.size());
    copy_.set_first_conflict(pass.conflicts.empty() ? "" : ToString(pass.conflicts.front()));
    copy_.set_trouble(trouble);
    constexpr int kMaxLosses = 8;  // a report has room for so many
    if (pass.failure.ok()) copy_.clear_losses();
    for (const std::string& loss : pass.losses) {
      if (pass.failure.ok() && copy_.losses_size() < kMaxLosses) copy_.add_losses(loss);
    }
    Send();
  }

 private:
  void Send() {
    if (copy_.max_lag_seconds() == 0) return;
    sent_at_ = SystemClock().Now();
    const Status status = catalog_->ReportCopy(copy_);
    if (!std::exchange(is_failing_, !status.ok()) && is_failing_) {
      PrintWarning("cannot report to the cluster: " + Explain(status));
    }
  }

  Catalog* const catalog_;
  v1::Copy copy_;
  Instant sent_at_;
  bool is_failing_ = false;
};

// Reads the cluster state and the time. A service may outlive its endpoints, so it falls back
// on the nodes of the last state.
class ClusterStateReader {
 public:
  ClusterStateReader(Session* session, ClusterEnvironment* time) : session_(session), time_(time) {}

  StatusOr<ClusterState> operator()() {
    StatusOr<ClusterView> view = substitute_ == nullptr ? AskEndpoints() : substitute_->View();
    // A node that has left the ring keeps its last state.
    const auto is_member = [](const ClusterView& one) { return one.state->IndexOf(one.viewer); };
    if (view.ok() && last_ && !is_member(*view)) view = Unavailable("the node has left the ring");
    if (!view.ok()) substitute_.reset();
    for (std::size_t i = 0; last_ && IsAway(view.status()) && i < last_->members.size(); ++i) {
      auto admin = session_->AdminOf(last_->members[i].address);
      StatusOr<ClusterView> other = admin.ok() ? (*admin)->View() : admin.status();
      if (!other.ok() || other->state->cluster != last_->cluster || !is_member(*other)) continue;
      view = std::move(other);
      substitute_ = *std::move(admin);
    }
    RETURN_IF_ERROR(view.status());
    time_->Refresh();
    last_ = view->state;
    return *last_;
  }

 private:
  StatusOr<ClusterView> AskEndpoints() {
    ASSIGN_OR_RETURN(ClusterAdmin* const admin, session_->admin());
    return admin->View();
  }

  Session* session_;
  ClusterEnvironment* time_;
  std::shared_ptr<const ClusterState> last_;
  std::shared_ptr<ClusterAdmin> substitute_;  // null: the endpoints are asked
};

class BackupRun {
 public:
  BackupRun(Session* session, Client* client, Catalog* catalog, backup::Repository* repository,
            ClusterEnvironment* time, const BackupPasses::Options& options,
            const BackupTimes& times)
      : session_(session),
        clock_(time),
        repository_(repository),
        times_(times),
        reporter_(catalog, repository->place(), options.only_bucket.value_or(""),
                  times.max_lag_seconds),
        passes_(client, catalog, ClusterStateReader(session, time), repository,
                WithProgress(options)) {
    if (!times.keep_deleted) return;
    const auto progress = [this](std::uint64_t /*bytes*/) {
      return stop_.IsRaised() ? Cancelled("stopped") : OkStatus();
    };
    pruner_.emplace(repository,
                    backup::DeletionPruner::Options{.keep_deleted = *times.keep_deleted,
                                                    .only_bucket = options.only_bucket.value_or(""),
                                                    .progress = progress});
  }

  Outcome RunOnce() {
    RETURN_IF_ERROR(Begin());
    const BackupPassResult pass = RunPass();
    if (pass.failure.code() == StatusCode::kCancelled) {
      PrintError("stopped before all events were saved; run the same command to continue");
      return ExitCode::kPartial;
    }
    RETURN_IF_ERROR(pass.failure);
    RETURN_IF_ERROR(session_->out().Write(SummaryOfPass(*session_, pass)));
    const std::string trouble = TroubleOfPass(*session_, pass);
    for (const std::string& lost : pass.lost) PrintError(lost);
    const bool is_whole = pass.lost.empty() && pass.losses.empty() && !pass.has_missed_seconds;
    if (trouble.empty()) return is_whole ? ExitCode::kDone : ExitCode::kPartial;
    PrintError(trouble);
    return ExitCode::kPartial;
  }

  // Once it has begun, no error ends it.
  Outcome Serve() {
    for (Status begun = Begin(); !begun.ok(); begun = Begin()) {
      if (!IsAway(begun)) return begun;
      PrintWarning(session_->ExplainFailure(begun));
      if (stop_.WaitUntil(SystemClock().Now() + std::chrono::seconds(1))) return ExitCode::kDone;
    }
    std::string last_trouble;
    for (Instant next = SystemClock().Now(); !stop_.WaitUntil(next);) {
      next = SystemClock().Now() + times_.every;
      const BackupPassResult pass = RunPass();
      if (pass.failure.code() == StatusCode::kCancelled) break;
      const std::string trouble = TroubleOfPass(*session_, pass);
      if (trouble != std::exchange(last_trouble, trouble)) {
        PrintError(trouble.empty() ? "the backup is complete again" : "warning: " + trouble);
      }
      if (!pass.failure.ok()) continue;
      if (pass.chunks + pass.removals > 0) {
        // The backup goes on when nobody reads this.
        (void)session_->out().Write(SummaryOfPass(*session_, pass));
        (void)session_->out().Flush();
      }
      if (pruner_) DropDeleted(next);
    }
    return ExitCode::kDone;
  }

 private:
  // In the time until the next pass. It also gets a share if the passes leave no time.
  void DropDeleted(Instant next_pass) {
    const Instant now = SystemClock().Now();
    const std::uint64_t events =
        pruner_->Work(clock_->Now() + std::max(next_pass - now, times_.every / 4));
    if (events > 0) {
      PrintError("dropped " + Counted(events, "deleted event"));
      if (repository_->KeepsVersions()) PrintWarning(kKeptVersionsWarning);
    }
    if (stop_.IsRaised()) return;
    const Status& failure = pruner_->failure();
    const std::string trouble =
        failure.ok() ? "" : "cannot drop deleted events (see --keep-deleted): " + Explain(failure);
    if (std::exchange(pruner_trouble_, trouble).empty() && !failure.ok()) PrintWarning(trouble);
  }

  // A daily prune with other credentials may do what the service is not allowed to.
  std::string TroubleToReport(const BackupPassResult& pass) const {
    const std::string trouble = TroubleOfPass(*session_, pass);
    const bool is_overdue = pruner_ && pruner_->overdue_seconds() > 2 * kDaySeconds;
    return trouble.empty() && is_overdue ? pruner_trouble_ : trouble;
  }

  Status Begin() {
    const StatusOr<bool> is_new = passes_.Begin();
    // The cluster does not know a backup that never reports, and its disk may be missing too.
    if (is_new.value_or(false) && !session_->json())
      PrintError("started a new backup in " + repository_->place());
    const Status& begun = is_new.status();
    if (begun.ok() || begun.code() == StatusCode::kDataLoss) {
      reporter_.Begin(std::string(Message(begun)));
      if (reporter_.current_at() != Epoch()) passes_.SetLastPass(reporter_.current_at());
    }
    return begun;
  }

  BackupPasses::Options WithProgress(BackupPasses::Options options) {
    options.progress = [this](std::uint64_t bytes) {
      if (stop_.IsRaised()) return Cancelled("stopped");
      meter_->Add(bytes);
      reporter_.HandleBatch(bytes);
      return OkStatus();
    };
    return options;
  }

  BackupPassResult RunPass() {
    const Instant began = clock_->Now();
    meter_.emplace("saving");
    BackupPassResult pass = passes_.RunPass();
    meter_.reset();
    for (const std::string& missed : pass.missed) PrintWarning(missed);
    if (pass.warnings != std::exchange(last_warnings_, pass.warnings)) {
      for (const std::string& warning : pass.warnings) PrintWarning(warning);
    }
    if (pass.failure.ok() && pass.losses != std::exchange(last_losses_, pass.losses)) {
      for (const std::string& loss : pass.losses) PrintWarning(loss);
    }
    if (pass.failure.code() != StatusCode::kCancelled) {
      // The pass may have corrected the time.
      const Epoch second(WallSeconds(clock_->WallNow() - (clock_->Now() - began)));
      reporter_.HandlePass(second, pass, TroubleToReport(pass));
    }
    return pass;
  }

  Session* const session_;
  const Clock* const clock_;
  backup::Repository* const repository_;
  const BackupTimes times_;
  StopSignal stop_;
  BackupReporter reporter_;
  std::optional<ByteMeter> meter_;  // during a pass
  std::vector<std::string> last_warnings_;
  std::vector<std::string> last_losses_;
  BackupPasses passes_;
  std::optional<backup::DeletionPruner> pruner_;
  std::string pruner_trouble_;
};

Outcome RunBackup(Session* session, const BackupOptions& options, bool names_bucket) {
  if (options.destination.empty()) {
    return UsageError(InvalidArgument("give a destination, or one of status, verify, and prune"));
  }
  ASSIGN_OR_USAGE(const BackupTimes times, BackupTimesOf(options));
  ClusterEnvironment time(UnsettledTime::kUseIfEarlier);
  const StatusOr<OpenedBackup> opened = OpenBackup(*session, options.destination, &time);
  if (!opened.ok()) return OutcomeOfRequest(opened.status());
  session->BePatient();
  ASSIGN_OR_RETURN(Client* const client, session->client());
  ASSIGN_OR_RETURN(Catalog* const catalog, session->catalog());
  ASSIGN_OR_RETURN(ClientOptions of_time, session->MakeClientOptions());
  RETURN_IF_ERROR(time.Connect(std::move(of_time)));
  BackupRun run(
      session, client, catalog, opened->repository.get(), &time,
      {.only_bucket = names_bucket ? std::optional(session->options.bucket) : std::nullopt,
       .saves_accounts = !options.no_accounts},
      times);
  return options.once ? run.RunOnce() : run.Serve();
}

}  // namespace

void AddBackup(CommandParser* parser, Session* session) {
  auto options = std::make_shared<BackupOptions>();
  Command verb = parser->root().AddVerb(kBackupText);
  verb.OptionalPositional("DEST", &options->destination, kBackupDestinationHelp);
  verb.Flag("--once", &options->once, "run once and exit");
  verb.Value("--every", &options->every, "time from one run to the next (1m)");
  verb.Value("--max-lag", &options->max_lag,
             "the cluster reports a problem when the last complete run is older (15m or three\n"
             "runs; with --once, never)");
  verb.Value("--keep-deleted", &options->keep_deleted,
             "how long a deletion can be undone, or forever; then its events are dropped (7d)");
  verb.Flag("--no-accounts", &options->no_accounts,
            "leave out users and tenants; the backup then needs only the read permission");
  verb.OnRun([=] { return RunBackup(session, *options, parser->IsGiven("--bucket")); });
  AddBackupUpkeep(&verb, parser, session);
}

}  // namespace carillon
