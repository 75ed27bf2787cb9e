#include "feed/jobs/job.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include <simdjson.h>

#include "base/model/system_buckets.h"
#include "base/text/json_writer.h"
#include "feed/documents.h"
#include "feed/jobs/job_floor.h"
#include "query/parser/stored_sql.h"

namespace carillon {
namespace {

constexpr char kJobsDc[] = "1";
constexpr char kJobType[] = "job";
constexpr char kJobsMarkType[] = "format";
constexpr EpochRange kSecondsOfJobs = {.first = Epoch(1), .limit = kEveryEpoch.limit};

Status NoSuchJob(std::string_view name) {
  return NotFound("no job '{}'", name);
}

// Only the jobs of earlier seconds can have been removed.
Epoch LimitOfRemovableJobs(const BucketStore& store) {
  return Epoch(std::max(store.NowSeconds(), kFinishedJobSeconds) - kFinishedJobSeconds);
}

// Whether `job` is an old version of a job that has finished and was removed.
StatusOr<bool> HasReturned(BucketStore* store, const Job& job, const ChunkKey& version) {
  if (job.is_finished() || version.epoch >= LimitOfRemovableJobs(*store)) return false;
  ASSIGN_OR_RETURN(const JobFloor floor, ReadJobFloor(store));
  return floor.Covers(version);
}

bool MustStay(const BucketStore& store, const Job& job, bool has_dead_letters) {
  if (job.finished_at + kFinishedJobSeconds >= store.SettledSeconds()) return true;
  return BindsRefills(job) && (has_dead_letters || MeetsLoss(store, job));
}

// Removes the jobs that are named in `expired`, and the versions of removed jobs that have
// returned. `versions`: a complete list of all jobs.
Status RemoveOldJobs(BucketStore* store, const std::vector<ChunkInfo>& versions,
                     const std::set<std::string>& expired) {
  std::vector<ChunkKey> leaving;
  std::vector<ChunkKey> staying;
  for (const ChunkInfo& version : versions) {
    (expired.contains(version.key.subtype) ? leaving : staying).push_back(version.key);
  }
  const BucketStore::IsOwner is_owner = store->Ownership();
  const Epoch limit = LimitOfRemovableJobs(*store);
  ASSIGN_OR_RETURN(JobFloor floor, ReadJobFloor(store));
  // The first floor covers the jobs that releases without floors have removed.
  if (!leaving.empty() || (floor.versions.empty() && is_owner(kJobsBucket, JobFloorKey()))) {
    RETURN_IF_ERROR(RaiseJobFloor(store, limit, staying, &floor));
  }
  std::ranges::copy_if(staying, std::back_inserter(leaving),
                       [&](const ChunkKey& key) { return key.epoch < limit && floor.Covers(key); });
  return RemoveChunks(store, kJobsBucket, leaving);
}

StatusOr<std::vector<Job>> ReadJobsIn(BucketStore* store, const EpochRange& range,
                                      std::optional<std::string> name) {
  ASSIGN_OR_RETURN(const std::vector<StoredLine> lines,
                   ReadLines(store, kJobsBucket, range,
                             {.dc = kJobsDc, .type = kJobType, .subtype = std::move(name)}));
  std::vector<Job> jobs;
  for (const StoredLine& stored : lines) {
    StatusOr<Job> job = DecodeJob(stored.line);
    if (!job.ok() || job->name != stored.key.subtype) continue;
    ASSIGN_OR_RETURN(const bool has_returned, HasReturned(store, *job, stored.key));
    if (has_returned) continue;
    job->versions = {stored.key};
    jobs.push_back(*std::move(job));
  }
  return jobs;
}

}  // namespace

std::string_view ToString(Job::Kind kind) {
  return kind == Job::Kind::kDeleteEvents ? "delete" : "remove-bucket";
}

std::string_view ToString(Job::State state) {
  if (state == Job::State::kRunning) return "running";
  return state == Job::State::kDone ? "done" : "failed";
}

// A closed loss keeps only its end for sure, and a refill may still follow.
bool MeetsLoss(const BucketStore& store, const Job& job) {
  const EpochRange& range = job.request.range;
  return job.kind == Job::Kind::kDeleteEvents &&
         std::ranges::any_of(store.Edges(job.request.bucket).losses, [&](const BucketLoss& loss) {
           return range.first < loss.seconds.limit &&
                  (loss.is_closed || loss.seconds.first < range.limit);
         });
}

bool BindsRefills(const Job& job) {
  return job.kind == Job::Kind::kDeleteEvents &&
         (job.state != Job::State::kFailed || !CheckKeepsMeaning(job.request, job.name).ok());
}

std::string MakeJobName(std::uint64_t now_seconds, std::uint64_t random) {
  return fmt::format("{}-{:016x}", now_seconds, random);
}

StatusOr<ChunkKey> JobKeyOf(std::string_view name) {
  const StatusOr<std::uint64_t> second =
      ParseDecimal("job", name.substr(0, name.find('-')), kMaxEpoch);
  if (!second.ok() || !CheckName("job", name).ok()) return NoSuchJob(name);
  return ChunkKey{Epoch(*second), kJobsDc, kJobsBucket, kJobType, std::string(name), 0};
}

std::string EncodeJob(const Job& job) {
  const DeletionRequest& request = job.request;
  JsonWriter json;
  json.BeginObject().Field("name", job.name).Field("kind", ToString(job.kind));
  json.Field("bucket", request.bucket).Field("from", request.range.first.value());
  json.Field("to", request.range.limit.value()).Field("now", WallSeconds(request.now));
  if (request.filter.dc) json.Field("dc", *request.filter.dc);
  if (request.filter.cell) json.Field("cell", *request.filter.cell);
  if (request.filter.type) json.Field("type", *request.filter.type);
  if (request.filter.subtype) json.Field("subtype", *request.filter.subtype);
  if (request.where) json.Field("where", sql::SqlToStore(*request.where));
  if (!request.is_old()) json.Field("version", request.version);
  json.Field("state_version", job.state_version).Field("state", ToString(job.state));
  json.Field("position", job.position.value()).Field("seconds", job.deleted.seconds);
  json.Field("chunks", job.deleted.chunks).Field("events", job.deleted.events);
  json.Field("stored_bytes", job.deleted.value_bytes).Field("finished_at", job.finished_at);
  if (job.met_loss) json.Key("met_loss").Bool(true);
  if (!job.waits_for.empty()) json.Field("waits_for", job.waits_for);
  std::string error(Message(job.error));
  if (!simdjson::validate_utf8(error)) std::erase_if(error, [](char c) { return (c & 0x80) != 0; });
  json.Field("code", static_cast<std::uint64_t>(job.error.code())).Field("error", error);
  return json.EndObject().Take() + "\n";
}

StatusOr<Job> DecodeJob(std::string_view line) {
  simdjson::dom::parser parser;
  const auto object = parser.parse(line);
  bool is_job = true;
  const auto optional_text = [&](const char* name) -> std::optional<std::string> {
    std::string_view value;
    const simdjson::error_code error = object[name].get(value);
    // A filter that is dropped would delete more.
    is_job = is_job && (error == simdjson::SUCCESS || error == simdjson::NO_SUCH_FIELD);
    return error == simdjson::SUCCESS ? std::optional<std::string>(value) : std::nullopt;
  };
  const auto text = [&](const char* name) { return optional_text(name).value_or(""); };
  const auto number = [&](const char* name, std::uint64_t limit = ~std::uint64_t{0}) {
    std::uint64_t value = 0;
    is_job = is_job && object[name].get(value) == simdjson::SUCCESS && value <= limit;
    return is_job ? value : 0;
  };
  Job job{.name = text("name")};
  job.request = {.bucket = text("bucket"),
                 .range = EpochsFrom(number("from"), number("to")),
                 .filter = {optional_text("dc"), optional_text("cell"), optional_text("type"),
                            optional_text("subtype")},
                 .where = optional_text("where"),
                 .now = WallTime(std::chrono::seconds(number("now", kMaxJobNow)))};
  job.request.version = object["version"].error() == simdjson::SUCCESS ? number("version") : 0;
  if (std::optional<std::string>& where = job.request.where) {
    const std::string plain(sql::WithoutVersionMark(*where));
    // The comment keeps the fact when the job is stored again, and when it is listed.
    const bool had_old_rules = job.request.is_old() && !plain.ends_with(sql::kVersion4Comment) &&
                               !sql::ChangedFeatureOf(*where).empty();
    where = had_old_rules ? plain + std::string(sql::kVersion4Comment) : plain;
  }
  job.state_version = number("state_version");
  job.position = Epoch(number("position"));
  job.deleted = {number("seconds"), number("chunks"), number("events"), number("stored_bytes")};
  job.finished_at = number("finished_at");
  job.met_loss = object["met_loss"].error() == simdjson::SUCCESS;
  const std::uint64_t code =
      number("code", static_cast<std::uint64_t>(StatusCode::kUnauthenticated));
  job.error = MakeStatus(static_cast<StatusCode>(code), text("error"));
  job.waits_for = text("waits_for");
  const std::string kind = text("kind");
  const std::string state = text("state");
  if (kind == ToString(Job::Kind::kRemoveBucket)) job.kind = Job::Kind::kRemoveBucket;
  if (state == ToString(Job::State::kDone)) job.state = Job::State::kDone;
  if (state == ToString(Job::State::kFailed)) job.state = Job::State::kFailed;
  if (!is_job || kind != ToString(job.kind) || state != ToString(job.state)) {
    return DataLoss("malformed job: {}", line.substr(0, 100));
  }
  return job;
}

StatusOr<bool> HasJobsBucket(BucketStore* store) {
  const std::optional<BucketProperties> bucket = store->FindBucket(kJobsBucket);
  if (!bucket || !IsSystemBucket(kJobsBucket, *bucket)) return false;
  ASSIGN_OR_RETURN(
      const std::vector<ChunkInfo> marks,
      ListChunks(store, kJobsBucket, kDefinitionsSecond,
                 {.type = kJobsMarkType, .takes_partial = true}));  // as of documents.h
  return !marks.empty();
}

Status MarkJobsBucket(BucketStore* store) {
  // With a writer's number in its upper half, the commit does not wait for replicas that are down.
  const ChunkKey key{Epoch(0), kJobsDc, kJobsBucket, kJobsMarkType, "", std::uint64_t{1} << 32};
  return StoreLine(store, kJobsBucket, key, "{\"format\":1}\n");
}

StatusOr<Job> ReadJob(BucketStore* store, std::string_view name) {
  ASSIGN_OR_RETURN(const ChunkKey key, JobKeyOf(name));
  ASSIGN_OR_RETURN(
      std::vector<Job> jobs,
      ReadJobsIn(store, EpochsFrom(key.epoch.value(), key.epoch.value() + 1), key.subtype));
  if (jobs.empty()) return NoSuchJob(name);
  return std::move(jobs.back());
}

StatusOr<std::vector<Job>> ReadJobs(BucketStore* store) {
  ASSIGN_OR_RETURN(const bool has_bucket, HasJobsBucket(store));
  if (!has_bucket) return std::vector<Job>();
  return ReadJobsIn(store, kSecondsOfJobs, std::nullopt);
}

StatusOr<std::vector<Job>> JobScan::Next(bool has_dead_letters) {
  constexpr auto kScanAllEvery = std::chrono::hours(1);
  constexpr std::uint64_t kClockSlackSeconds = 600;  // of the node that names a job
  std::vector<Job> ours;
  if (!has_bucket_) {
    ASSIGN_OR_RETURN(has_bucket_, HasJobsBucket(store_));
    if (!has_bucket_) return ours;
  }
  const Instant now = store_->clock().Now();
  const std::uint64_t now_seconds = store_->NowSeconds();
  const bool scans_all = !scanned_all_at_ || now - *scanned_all_at_ >= kScanAllEvery;
  if (scans_all) finished_.clear();
  const EpochRange range{.first = scans_all ? kSecondsOfJobs.first : first_,
                         .limit = kSecondsOfJobs.limit};
  ASSIGN_OR_RETURN(const std::vector<ChunkInfo> versions,
                   ListChunks(store_, kJobsBucket, range, {.dc = kJobsDc, .type = kJobType}));
  Epoch first(std::max(now_seconds, kClockSlackSeconds + 1) - kClockSlackSeconds);
  const BucketStore::IsOwner is_owner = store_->Ownership();
  has_unfinished_ = false;
  std::set<std::string> expired;
  for (const ChunkInfo& version : versions) {
    if (finished_.contains(version.key)) continue;
    StatusOr<Job> job = ReadJob(store_, version.key.subtype);
    if (job.status().code() == StatusCode::kNotFound) continue;
    if (!job.ok() || !job->is_finished()) {
      first = std::min(first, version.key.epoch);
      has_unfinished_ = true;
    }
    if (!job.ok()) continue;  // it hinders no other
    const bool is_ours = is_owner(kJobsBucket, *JobKeyOf(job->name));
    if (!job->is_finished()) {
      if (is_ours) ours.push_back(*std::move(job));
    } else if (is_ours && !MustStay(*store_, *job, has_dead_letters)) {
      expired.insert(job->name);
    } else {
      finished_.insert(version.key);
    }
  }
  first_ = first;
  if (!scans_all) return ours;
  scanned_all_at_ = now;
  (void)RemoveOldJobs(store_, versions, expired);  // or in an hour
  return ours;
}

}  // namespace carillon
