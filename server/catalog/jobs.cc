#include "server/catalog/jobs.h"

#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/chunk/dictionary.h"
#include "base/model/event_name.h"
#include "base/model/loss_warning.h"
#include "base/model/system_buckets.h"
#include "feed/alerts/alert.h"
#include "feed/dictionaries.h"
#include "feed/groups/group.h"
#include "feed/jobs/deletion_check.h"
#include "feed/jobs/deletion_leftovers.h"
#include "feed/jobs/export_wait.h"
#include "feed/jobs/hidden_events.h"
#include "query/parser/log_definitions.h"
#include "query/parser/stored_sql.h"
#include "ring/changes/bucket_change.h"
#include "ring/state/bucket_ttl.h"
#include "server/catalog/alerts.h"
#include "server/catalog/bucket_rules.h"
#include "server/catalog/copies.h"
#include "server/catalog/derived_data.h"
#include "server/catalog/groups.h"
#include "server/catalog/hooks.h"
#include "server/catalog/job_runner.h"
#include "server/catalog/unknown_fields.h"
#include "server/catalog/views.h"

namespace carillon {
namespace {

void FillJob(const Job& job, v1::Job* message) {
  const DeletionRequest& request = job.request;
  message->set_name(job.name);
  message->set_kind(std::string(ToString(job.kind)));
  message->set_state(std::string(ToString(job.state)));
  message->set_bucket(request.bucket);
  message->set_from(request.range.first.value());
  message->set_to(request.range.limit.value());
  if (request.filter.dc) message->set_dc(*request.filter.dc);
  if (request.filter.cell) message->set_cell(*request.filter.cell);
  if (request.filter.type) message->set_type(*request.filter.type);
  if (request.filter.subtype) message->set_subtype(*request.filter.subtype);
  if (request.where) message->set_where(*request.where);
  message->set_created_at(JobKeyOf(job.name).value_or(ChunkKey()).epoch.value());
  message->set_finished_at(job.finished_at);
  message->set_position(job.position.value());
  message->set_seconds(job.deleted.seconds);
  message->set_chunks(job.deleted.chunks);
  message->set_events(job.deleted.events);
  message->set_stored_bytes(job.deleted.value_bytes);
  const bool waits = job.error.ok() && !job.waits_for.empty();
  message->set_error(waits ? "waiting for " + job.waits_for : std::string(Message(job.error)));
  message->set_error_code(static_cast<std::uint32_t>(job.error.code()));
  message->set_is_stored(!job.versions.empty());
  message->set_met_loss(job.met_loss);
  message->set_version(request.version);
  if (request.where) message->set_now(WallSeconds(request.now));
}

StatusOr<DeletionRequest> DeletionOf(const v1::StartDeletionRequest& request,
                                     std::uint64_t now_seconds) {
  constexpr std::size_t kMaxRequestBytes = 200'000;  // a job is one chunk
  if (!request.has_from() || !request.has_to()) {
    return InvalidArgument("from and to are required: deletion is permanent");
  }
  if (request.now() > kMaxJobNow)
    return InvalidArgument("now {} is out of range: expected seconds since 1970", request.now());
  if (request.ByteSizeLong() > kMaxRequestBytes) {
    return InvalidArgument("the request has more than {} bytes", kMaxRequestBytes);
  }
  DeletionRequest deletion{
      .bucket = request.name(),
      .range = EpochsFrom(request.from(), request.to()),
      .now = WallTime(std::chrono::seconds(request.now() == 0 ? now_seconds : request.now()))};
  if (request.has_dc()) deletion.filter.dc = request.dc();
  if (request.has_cell()) deletion.filter.cell = request.cell();
  if (request.has_type()) deletion.filter.type = NamesOf(request.type());
  if (request.has_subtype()) deletion.filter.subtype = NamesOf(request.subtype());
  if (request.has_where()) deletion.where = sql::WithoutVersionMark(request.where());
  RETURN_IF_ERROR(CheckDeletion(deletion));
  return deletion;
}

// A range of a system bucket in which nothing is stored does no harm.
Status CheckNoSystemData(BucketStore* store, const DeletionRequest& request) {
  ASSIGN_OR_RETURN(const bool is_system, HoldsSystemData(store, request.bucket));
  if (!is_system && request.bucket != kDictionaryBucket) return OkStatus();
  ASSIGN_OR_RETURN(const SecondsAnswer page, ListForDeletion(store, request, request.range.first));
  if (page.seconds.empty() && !page.next_from && request.bucket != kJobsBucket) return OkStatus();
  return FailedPrecondition("cannot delete from the system bucket '{}': the cluster needs its data",
                            request.bucket);
}

// Whoever erases a person's data must know where some of it stays.
StatusOr<std::vector<std::string>> WarningsOfDeletion(CatalogHost* host,
                                                      const DeletionRequest& request) {
  BucketStore* const store = host->store();
  std::vector<std::string> warnings;
  const auto state = host->state();
  const BucketEdges edges = EdgesOf(RecordedTtlPast(*state, request.bucket), store->NowSeconds());
  if (edges.WasRemovedEarly(request.range)) {
    warnings.emplace_back(
        "chunks whose manifests were removed early (watermark_free_percent) stay on the disks "
        "until their segments are removed");
  }
  for (const BucketLoss& loss : edges.LossesIn(request.range)) {
    if (loss.cause == LossCause::kEarlyRemoval) continue;
    warnings.push_back(
        DescribeLoss(request.bucket, loss) +
        "; the deletion passes what is missing, and the cluster applies it to the events that a "
        "refill puts back");
  }
  // If the status of an export is unknown, each gets the warning.
  std::set<std::string> awaited;
  for (const ExportStatus& one :
       ExportsOf(host, request.bucket).value_or(std::vector<ExportStatus>())) {
    if (IsAwaited(store, one, request).value_or(false)) awaited.insert(one.group.name);
  }
  for (const DefinitionKind* const kind : {&kHookKind, &kGroupKind}) {
    ASSIGN_OR_RETURN(const Definitions all, ReadDefinitions(store, *kind));
    for (const auto& [name, one] : all.by_name) {
      if (one.bucket != request.bucket) continue;
      if (kind == &kGroupKind && awaited.contains(name)) continue;
      const StatusOr<Group> group = DecodeGroup(one.line);
      warnings.push_back(
          one.label +
          (group.ok() && group->files
               ? " keeps the events in its files until the export runs and rewrites them"
               : " may have delivered the events: their receiver keeps its copies"));
    }
  }
  ASSIGN_OR_RETURN(const Definitions alerts, ReadDefinitions(store, kAlertKind));
  for (const auto& [name, alert] : alerts.by_name) {
    if (!alert.Reads(request.bucket) || DecodeAlert(alert.line).value_or(Alert()).url.empty())
      continue;
    warnings.push_back(alert.label +
                       " may have sent values of the events: its receiver keeps its copies");
  }
  return warnings;
}

// Both searches together get 2 s, beside the 4 s of FindUnknownFields: a client's attempt has 10 s.
std::vector<std::string> FindLeftovers(const CatalogCall& call, const DeletionRequest& request) {
  if (!call.run_query) return {};
  const Clock& clock = call.store()->clock();
  QueryCaller caller = QueryCallerOf(call);
  caller.is_cancelled = [&clock, end = clock.Now() + std::chrono::seconds(2)] {
    return clock.Now() >= end;
  };
  const auto search = [&](const std::string& select) -> StatusOr<std::vector<EventsOfDc>> {
    const StatusOr<QueryRows> rows = call.run_query(select, {}, caller);
    if (!rows.ok() && caller.is_cancelled()) {
      return DeadlineExceeded("the search takes too long; carillon delete shows the matches");
    }
    RETURN_IF_ERROR(rows.status());
    std::vector<EventsOfDc> found;
    for (const std::vector<sql::Value>& row : rows->result.rows) {
      found.push_back({std::string(row[0].text), row[1].integer, row[2].integer});
    }
    return found;
  };
  return WarningsOfLeftovers(request, search);
}

StatusOr<Job> SubmitRemoval(CatalogHost* host, const std::string& bucket) {
  // The job never closes a bucket: by the time it runs, a new one may have the name.
  const Status closed = host->CloseBucket(bucket);
  if (closed.code() != StatusCode::kAlreadyExists) RETURN_IF_ERROR(closed);
  RETURN_IF_ERROR(AwaitClosedBucket(host, bucket));
  RETURN_IF_ERROR(RemoveFinishedExports(host->store(), bucket));
  if (!closed.ok()) {
    for (const auto& [name, job] : host->jobs()->LocalJobs()) {
      const bool is_same = job.kind == Job::Kind::kRemoveBucket && job.request.bucket == bucket;
      if (is_same && !job.is_finished()) return job;
    }
  }
  return host->jobs()->Submit(
      {.kind = Job::Kind::kRemoveBucket, .request = {.bucket = bucket, .range = kEveryEpoch}});
}

}  // namespace

Status StartDeletion(const CatalogCall& call, const v1::StartDeletionRequest& request,
                     v1::StartDeletionResponse* response) {
  BucketStore* const store = call.store();
  RETURN_IF_ERROR(call.require(Right::kAdmin, request.name()));
  ASSIGN_OR_RETURN(DeletionRequest deletion, DeletionOf(request, store->NowSeconds()));
  RETURN_IF_ERROR(CheckBucketOpen(call, deletion.bucket));
  if (const auto bucket = store->FindBucket(deletion.bucket); bucket && deletion.where) {
    deletion.where = sql::WithLogColumnsDefined(*deletion.where, bucket->log_columns);
  }
  RETURN_IF_ERROR(CheckNoSystemData(store, deletion));
  RETURN_IF_ERROR(CheckNotReplicated(call.host, deletion.bucket, request.dc(), deletion.range));
  ASSIGN_OR_RETURN(const Definitions views, ReadDefinitions(store, kViewKind));
  if (deletion.where && views.by_name.contains(deletion.bucket)) {
    return FailedPrecondition(
        "{} is a view: its rows are computed from events and cannot be deleted directly",
        deletion.bucket);
  }
  ASSIGN_OR_RETURN(const auto warnings, WarningsOfDeletion(call.host, deletion));
  for (const std::string& warning : warnings) response->add_warnings(warning);
  ASSIGN_OR_RETURN(const auto backups, WarningsOfBackups(call.host, deletion.bucket));
  for (const std::string& warning : backups) response->add_warnings(warning);
  ASSIGN_OR_RETURN(const auto missed,
                   WarningsOfMissedDeletion(call.host, deletion.bucket, deletion.range.first));
  for (const std::string& warning : missed) response->add_warnings(warning);
  if (deletion.where) {
    const std::string select = fmt::format(
        "SELECT count(*) FROM bucket.\"{}\" events WHERE epoch >= {} AND epoch < {} AND ({}\n)",
        deletion.bucket, request.from(), request.to(), *deletion.where);
    for (const std::string& warning : FindUnknownFields(call, select))
      response->add_warnings(warning);
  }
  for (const std::string& warning : FindLeftovers(call, deletion)) response->add_warnings(warning);
  const std::string hidden = WarningOfHiddenEvents(store, deletion, std::chrono::seconds(1));
  if (!hidden.empty()) response->add_warnings(hidden);
  if (request.dry_run()) return OkStatus();
  ASSIGN_OR_RETURN(const Job job, call.host->jobs()->Submit({.request = std::move(deletion)}));
  FillJob(job, response->mutable_job());
  return OkStatus();
}

Status StartBucketRemoval(const CatalogCall& call, const v1::StartBucketRemovalRequest& request,
                          v1::StartBucketRemovalResponse* response) {
  const std::string& bucket = request.name();
  RETURN_IF_ERROR(call.require(Right::kAdmin, bucket));
  if (!call.store()->FindBucket(bucket)) return NotFound("no bucket '{}'", bucket);
  RETURN_IF_ERROR(CheckBucketUnused(call.store(), call.host->state()->tenants, bucket));
  RETURN_IF_ERROR(CheckNoReplication(call.host, bucket));
  ASSIGN_OR_RETURN(const std::string dictionaries, DescribeKeptDictionaries(call.store(), bucket));
  if (!dictionaries.empty()) response->add_warnings(dictionaries);
  ASSIGN_OR_RETURN(const auto backups, WarningsOfBackups(call.host, bucket));
  for (const std::string& warning : backups) response->add_warnings(warning);
  if (request.dry_run()) return OkStatus();
  ASSIGN_OR_RETURN(const Job job, SubmitRemoval(call.host, bucket));
  FillJob(job, response->mutable_job());
  return OkStatus();
}

Status ListJobs(const CatalogCall& call, const v1::ListJobsRequest& request,
                v1::ListJobsResponse* response) {
  std::map<std::string, Job> jobs = call.host->jobs()->LocalJobs();
  ASSIGN_OR_RETURN(std::vector<Job> stored, ReadJobs(call.store()));
  for (Job& job : stored) {
    if (job.is_finished() || !jobs.contains(job.name)) jobs[job.name] = job;
  }
  for (const auto& [name, job] : jobs) {
    const std::string& bucket = job.request.bucket;
    const bool is_wanted = request.bucket().empty() || request.bucket() == bucket;
    if (is_wanted && call.May(Right::kAdmin, bucket)) FillJob(job, response->add_jobs());
  }
  return OkStatus();
}

Status GetJob(const CatalogCall& call, const v1::GetJobRequest& request,
              v1::GetJobResponse* response) {
  ASSIGN_OR_RETURN(const Job job, call.host->jobs()->Find(request.name()));
  // A removal ends the rights of whoever waits for it. The job's name has 64 random bits, and only
  // the admins of the bucket have seen it.
  const bool may_see =
      job.kind == Job::Kind::kRemoveBucket || call.May(Right::kAdmin, job.request.bucket);
  if (!may_see) return NotFound("no job '{}'", request.name());
  FillJob(job, response->mutable_job());
  return OkStatus();
}

Status AwaitClosedBucket(CatalogHost* host, const std::string& bucket) {
  constexpr int kMaxLooks = 20;
  for (int looks = 1;; ++looks) {
    const std::optional<BucketProperties> properties = host->store()->FindBucket(bucket);
    if (!properties) return NotFound("no bucket '{}'", bucket);
    if (IsClosed(*properties)) return OkStatus();
    if (looks == kMaxLooks || !host->Pause(std::chrono::milliseconds(25))) {
      return FailedPrecondition(
          "bucket {} is not closed for writes, which must precede its removal", bucket);
    }
  }
}

Status RemoveBucketAndWait(CatalogHost* host, const std::string& bucket) {
  constexpr Duration kPatience = std::chrono::seconds(8);  // a client's attempt lasts 10 s
  constexpr Duration kLookEvery = std::chrono::milliseconds(20);
  const Clock& clock = host->store()->clock();
  const Instant deadline = clock.Now() + kPatience;
  ASSIGN_OR_RETURN(Job job, SubmitRemoval(host, bucket));
  while (!job.is_finished()) {
    if (clock.Now() >= deadline || !host->Pause(kLookEvery)) {
      return Unavailable("job {} is still removing bucket {}: see carillon job show {}", job.name,
                         bucket, job.name);
    }
    ASSIGN_OR_RETURN(job, host->jobs()->Find(job.name));
  }
  return job.error;
}

}  // namespace carillon
