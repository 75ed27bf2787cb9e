#include "feed/services/backup/backup_passes.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/model/bucket_edges.h"
#include "base/model/loss_warning.h"
#include "feed/missed_seconds.h"
#include "feed/services/backup/backup_side.h"
#include "feed/services/backup/check.h"
#include "feed/services/cluster/cluster_side.h"
#include "feed/services/cluster/source_losses.h"
#include "feed/services/copy/copier.h"
#include "ring/changes/bucket_change.h"

namespace carillon::backup {

struct BackupPasses::BucketCopy {
  BucketCopy(Client* client, Repository* repository, PackWriter* packs, const BucketLife& life,
             const Progress& progress)
      : source(repository->environment(), client, life.name),
        target(repository, packs, life),
        copier(&source, &target, repository->environment(), {.before_batch = progress}) {}

  ClusterSide source;
  BackupSide target;
  Copier copier;
  HourSchedule schedule;
  bool has_noted_pass = false;
  std::optional<Epoch> last_pass;  // when the last pass began that reached the bucket's end
  Epoch shown;                     // the first second that the cluster showed at the last pass
  MissedSeconds missed;
  SavedGaps gaps;         // as they should be stored
  SavedGaps stored_gaps;  // as this process has last read or written them
  bool has_saved_gaps = false;
  SourceLosses losses;
  Epoch removed_before;  // the edge of early removal that `losses` has seen
  // The cluster's finished deletions that were examined. nullopt: none was listed yet.
  std::optional<std::set<std::string>> deletions;
};

namespace {

// When the newest catalog file of the bucket before `time` was written. nullopt: there is none.
StatusOr<std::optional<Epoch>> LastWriteBefore(Repository* repository, const BucketLife& bucket,
                                               std::uint64_t time) {
  ASSIGN_OR_RETURN(const auto hours, repository->ListHours(bucket));
  std::optional<Epoch> last;
  for (const auto& [hour, set] : hours) {
    for (const FileId& id : set.files) {
      if (id.time < time) last = std::max(last.value_or(Epoch()), Epoch(id.time));
    }
  }
  return last;
}

StatusOr<bool> HasChunkAt(Repository* repository, const BucketLife& bucket, std::uint64_t second) {
  ASSIGN_OR_RETURN(const LoadedHour loaded, repository->LoadHour({bucket, second / kHourSeconds}));
  return !loaded.catalog.LinesIn(EpochsFrom(second, second + 1)).empty();
}

// Whether the backup has an hour in the part of `deletion` that the cluster does not list whole.
StatusOr<bool> MayMissDeletion(Repository* repository, const BucketLife& bucket,
                               const v1::Deletion& deletion) {
  ASSIGN_OR_RETURN(const CheckedStates states, CheckStates(repository));
  const std::uint64_t limit =
      std::min(deletion.to(), states.EdgesOf(bucket, repository->Now()).whole.value());
  if (deletion.from() >= limit) return false;
  ASSIGN_OR_RETURN(const auto hours, repository->ListHours(bucket));
  const auto hour = hours.lower_bound(deletion.from() / kHourSeconds);
  return hour != hours.end() && hour->first * kHourSeconds < limit;
}

// Adds a sentence to `missed` for each new deletion that may not reach the backup. The cluster
// cannot name a backup that does not report to it. `examined`: as BucketCopy::deletions.
Status FindMissedDeletions(carillon::Catalog* catalog, Repository* repository,
                           const BucketLife& bucket, std::uint64_t began,
                           std::optional<std::set<std::string>>* examined,
                           std::vector<std::string>* missed) {
  constexpr std::uint64_t kClockSkewSeconds = 5;
  ASSIGN_OR_RETURN(const auto listed, catalog->GetBucketRemoval(bucket.name));
  std::uint64_t since = 0;  // an earlier process has examined the deletions before it
  if (!*examined && !listed.deletions().empty()) {
    ASSIGN_OR_RETURN(const auto last, LastWriteBefore(repository, bucket, began));
    since = last.value_or(Epoch(began)).value();
  }
  std::set<std::string> finished;
  for (const v1::Deletion& deletion : listed.deletions()) {
    if (deletion.finished_at() == 0) continue;
    finished.insert(deletion.job());
    const bool is_old = *examined ? (*examined)->contains(deletion.job())
                                  : deletion.finished_at() + kClockSkewSeconds < since;
    if (is_old) continue;
    ASSIGN_OR_RETURN(const bool may_miss, MayMissDeletion(repository, bucket, deletion));
    if (!may_miss) continue;
    missed->push_back(fmt::format(
        "this backup does not get the deletion of hidden or expired events of bucket {}: run "
        "carillon erase with the filters of job {}",
        bucket.name, deletion.job()));
  }
  *examined = std::move(finished);
  return OkStatus();
}

// A node whose clock is ahead hides more seconds, until that clock is corrected.
StatusOr<BucketEdges> EdgesOfSource(ClusterSide* source, const SavedBucket& bucket,
                                    std::uint64_t now) {
  const Epoch own = EdgesOf({.ttl_seconds = bucket.properties.ttl_seconds}, now).shown;
  const StatusOr<NamedBucket> found = source->GetBucket();
  if (found.status().code() == StatusCode::kNotFound) return BucketEdges{.shown = own};
  RETURN_IF_ERROR(Annotate(found.status(), "bucket " + bucket.life.name));
  BucketEdges edges = found->edges.value_or(BucketEdges());
  edges.shown = bucket.properties.ttl_seconds == 0 ? own : std::max(own, edges.shown);
  return edges;
}

void WarnIfUnchecked(const Status& check, std::string_view subject, const SavedBucket& bucket,
                     BackupPassResult* result) {
  if (check.ok()) return;
  result->warnings.push_back(
      fmt::format("cannot check whether this backup has missed {} of bucket {}: {}", subject,
                  bucket.life.name, Message(check)));
}

void ReportLostChunks(const std::string& bucket, const CopyTotals& before, const CopyTotals& totals,
                      BackupPassResult* result) {
  if (totals.lost_progress > before.lost_progress) {
    result->warnings.push_back(
        fmt::format("this backup lacks progress that no node can read, such as {} in bucket {}; "
                    "after a restore, its owner may repeat work",
                    ToString(totals.last_lost_progress), bucket));
  }
  if (totals.lost > before.lost) {
    result->lost.push_back(
        fmt::format("this backup lacks chunks that the cluster has lost, such as {}: refill bucket "
                    "{} from another copy, or run {}",
                    ToString(totals.last_lost), bucket, CommandToCloseLoss(bucket)));
  }
}

}  // namespace

BackupPasses::BackupPasses(Client* client, carillon::Catalog* catalog, ReadState read_state,
                           Repository* repository, Options options)
    : client_(client),
      catalog_(catalog),
      read_state_(std::move(read_state)),
      repository_(repository),
      options_(std::move(options)),
      packs_(repository) {}

BackupPasses::~BackupPasses() = default;

// The state needs the right to read every bucket. A mere list leaves out the buckets that the user
// may not see, and they would count as removed.
Status BackupPasses::ReadCluster() {
  ASSIGN_OR_RETURN(const ClusterState state, read_state_());
  if (seen_ && seen_->cluster != state.cluster) {
    return FailedPrecondition("{} has the backup of cluster {}, but the endpoint is now cluster {}",
                              repository_->place(), seen_->cluster, state.cluster);
  }
  SeenState seen{.cluster = state.cluster,
                 .version = {state.generation, state.version.value()},
                 .buckets = state.buckets,
                 .accounts = std::nullopt};
  if (seen_ && seen.version <= seen_->version) return OkStatus();
  std::erase_if(seen.buckets, [](const auto& bucket) { return IsClosed(bucket.second); });
  if (options_.saves_accounts) {
    StatusOr<EncodedAccounts> exported = catalog_->ExportAccounts();
    if (exported.status().code() == StatusCode::kPermissionDenied) {
      return Annotate(exported.status(), "cannot save users and tenants (see --no-accounts)");
    }
    RETURN_IF_ERROR(exported.status());
    seen.accounts = {.users = std::move(exported->users), .tenants = std::move(exported->tenants)};
  }
  seen_ = std::move(seen);
  return OkStatus();
}

StatusOr<bool> BackupPasses::Begin() {
  RETURN_IF_ERROR(ReadCluster());
  if (const std::optional<std::string>& name = options_.only_bucket) {
    const auto bucket = seen_->buckets.find(*name);
    if (bucket == seen_->buckets.end()) return NotFound("no bucket '{}'", *name);
    if (!IsWorthSaving(*name, bucket->second)) {
      return InvalidArgument("a backup does not save the system bucket '{}'", *name);
    }
  }
  const Status found = repository_->ReadIdentity().status();
  const bool is_new = found.code() == StatusCode::kNotFound;
  if (!is_new) RETURN_IF_ERROR(found);
  std::vector<KnownBackup> known;
  if (is_new) {
    ASSIGN_OR_RETURN(const std::vector<v1::Copy> copies, catalog_->ListCopies());
    for (const v1::Copy& copy : copies) {
      if (copy.kind() == "backup") known.push_back({.place = copy.peer(), .bucket = copy.bucket()});
    }
  }
  RETURN_IF_ERROR(repository_->Claim(seen_->cluster, known));
  return is_new;
}

// The files that this process remembers may have gone below the mount point of a missing disk.
Status BackupPasses::CheckDestination() {
  const Status status = repository_->CheckClaim(seen_->cluster);
  if (status.code() == StatusCode::kDataLoss) {
    buckets_.clear();
    saved_version_.reset();
  }
  return status;
}

Status BackupPasses::SaveState(BackupPassResult* result) {
  RETURN_IF_ERROR(ReadCluster());
  RETURN_IF_ERROR(CheckDestination());
  if (saved_version_ == seen_->version && repository_->environment()->Now() < check_state_at_)
    return OkStatus();
  // Another process may have saved a state since, or a prune removed a damaged one.
  ASSIGN_OR_RETURN(auto found, repository_->FindState());
  auto [last_id, last] = std::move(found).value_or(std::pair<FileId, SavedState>());
  // As in catalogs, a removal gets the next second.
  const std::uint64_t now = repository_->Now();
  std::optional<SavedState> next = NextState(last, *seen_, options_.only_bucket, now + 1);
  if (next) {
    const bool removes = std::ranges::count(next->buckets, now + 1, &SavedBucket::removed_at) > 0;
    const FileId after = std::max(last_id, {.time = removes ? now + 1 : 0});
    RETURN_IF_ERROR(repository_->WriteState(repository_->NewId(after), *next));
    result->has_saved_state = true;
  }
  state_ = std::move(next).value_or(std::move(last));
  saved_version_ = seen_->version;
  check_state_at_ = repository_->environment()->Now() + std::chrono::hours(1);
  std::erase_if(buckets_, [&](const auto& one) {
    const SavedBucket* const bucket = state_.FindLife(one.first);
    return bucket == nullptr || bucket->removed_at != 0;
  });
  return OkStatus();
}

Status BackupPasses::SaveBucket(const SavedBucket& bucket, BackupPassResult* result) {
  // A chunk that is deleted between its list and its read is left out. The next list shows why.
  constexpr int kMaxRounds = 3;
  std::unique_ptr<BucketCopy>& copy = buckets_[bucket.life];
  if (copy == nullptr) {
    ASSIGN_OR_RETURN(const FoundGaps found, ReadGaps(repository_, bucket.life));
    copy =
        std::make_unique<BucketCopy>(client_, repository_, &packs_, bucket.life, options_.progress);
    copy->gaps = copy->stored_gaps = found.gaps;
  }
  const std::uint64_t now = repository_->Now();
  ASSIGN_OR_RETURN(const BucketEdges edges, EdgesOfSource(&copy->source, bucket, now));
  NoteLosses(bucket, edges, copy.get(), result);
  // Before the pass, whose files would hide the pause if it were killed.
  FindMissedSeconds(bucket, now, copy.get(), result);
  copy->gaps.Follow(edges, Epoch(now), /*is_complete=*/false);
  RETURN_IF_ERROR(SaveGaps(bucket, copy.get()));
  const Epoch shown = edges.shown;
  if (IsFromFuture(std::exchange(copy->shown, shown).value(), shown.value())) {
    copy->schedule.HandleTokens({}, {});  // an hour that was cut has more to copy
  }
  copy->target.SetFirstKept(shown);
  const CopyTotals before = copy->copier.totals();
  const std::uint64_t events_before = copy->target.events();
  Status status = copy->copier.RunPass(&copy->schedule);
  for (int round = 1; round < kMaxRounds && status.ok(); ++round) {
    if (copy->schedule.CountIncomplete() == 0) break;
    status = copy->copier.RunPass(&copy->schedule);
  }
  // The next pass notes the removal of a bucket.
  const bool is_gone = status.code() == StatusCode::kNotFound &&
                       copy->source.GetProperties().status().code() == StatusCode::kNotFound;
  const bool has_ended = status.ok();
  if (is_gone || IsSourceRemoved(status)) status = OkStatus();
  status.Update(copy->target.Flush());
  if (has_ended && status.ok() && !copy->has_noted_pass) {
    status = NoteWholePass(repository_, bucket.life);
    copy->has_noted_pass = status.ok();
  }

  if (has_ended && status.ok()) {
    copy->last_pass = Epoch(now);
    copy->gaps.Follow(edges, Epoch(now), copy->schedule.CountIncomplete() == 0);
    copy->gaps.passed_at = Epoch(now);
    status = SaveGaps(bucket, copy.get());
    copy->has_saved_gaps = true;
  }
  if (has_ended && status.ok() && !bucket.is_system()) {
    const Status examined = FindMissedDeletions(catalog_, repository_, bucket.life, now,
                                                &copy->deletions, &result->missed);
    WarnIfUnchecked(examined, "deletions", bucket, result);
  }

  const CopyTotals& totals = copy->copier.totals();
  ReportLostChunks(bucket.life.name, before, totals, result);
  result->chunks += totals.chunks - before.chunks;
  if (!bucket.is_system()) result->events += copy->target.events() - events_before;
  result->value_bytes += totals.value_bytes - before.value_bytes;
  result->removals += totals.removals - before.removals;
  result->compared_hours += totals.compared_hours - before.compared_hours;
  result->incomplete_hours += copy->schedule.CountIncomplete();
  if (copy->schedule.CountIncomplete() > 0) result->last_left_out = totals.last_left_out;
  std::ranges::copy(totals.conflicts, std::back_inserter(result->conflicts));
  std::ranges::copy(copy->target.damage(), std::back_inserter(result->damage));
  return Annotate(status, "bucket " + bucket.life.name);
}

// Before the pass adds to the backup. The time of the last pass proves nothing, because events that
// were loaded since can be old enough to be removed first. Nor do newer chunks, which a pass after
// the removal has saved. But the second just before the edge had an event that was removed.
void BackupPasses::NoteLosses(const SavedBucket& bucket, const BucketEdges& edges, BucketCopy* copy,
                              BackupPassResult* result) {
  Epoch oldest = edges.removed_before;
  if (edges.WasRemovedEarly(kEveryEpoch) && oldest != copy->removed_before) {
    const auto has_reached = HasChunkAt(repository_, bucket.life, oldest.value() - 1);
    WarnIfUnchecked(has_reached.status(), "removed events", bucket, result);
    if (has_reached.ok()) copy->removed_before = oldest;
    if (!has_reached.value_or(true)) {
      oldest = Epoch();
      copy->gaps.missed.Add({.first = edges.shown, .limit = edges.removed_before});
    }
  }
  copy->losses.Observe(edges, oldest, repository_->Now());
  std::string note = copy->losses.Describe("this backup", bucket.life.name);
  if (!note.empty()) result->losses.push_back(std::move(note));
}

void BackupPasses::FindMissedSeconds(const SavedBucket& bucket, std::uint64_t began,
                                     BucketCopy* copy, BackupPassResult* result) {
  const std::uint64_t ttl = bucket.properties.ttl_seconds;
  if (ttl == 0 || bucket.is_system()) return;
  Epoch last =
      copy->last_pass.value_or(std::max(last_pass_.value_or(Epoch()), copy->gaps.passed_at));
  const Epoch shown = EdgesOf({.ttl_seconds = ttl}, began).shown;
  if (!copy->last_pass && last < shown) {
    // Releases before 0.11.0 recorded no pass, and neither does a bucket without a ttl.
    const auto written = LastWriteBefore(repository_, bucket.life, began);
    WarnIfUnchecked(written.status(), "expired events", bucket, result);
    const std::optional<Epoch> newest = written.value_or(std::nullopt);
    if (!newest && copy->gaps.passed_at == Epoch()) return;  // the bucket is new to the backup
    last = std::max(last, newest.value_or(Epoch()));
  }
  if (last >= shown) return;
  result->has_missed_seconds = true;
  copy->gaps.missed.Add({.first = last, .limit = shown});
  copy->missed.Observe(last, ttl, began);
  if (const auto missed = copy->missed.TakeReport(began)) {
    result->missed.push_back(DescribeMissed("this backup", bucket.life.name, *missed));
  }
}

// Another process may have changed the gaps since, such as a prune that has closed them. So only
// this process's changes are applied to the newest file.
Status BackupPasses::SaveGaps(const SavedBucket& bucket, BucketCopy* copy) {
  const std::uint64_t ttl = bucket.is_system() ? 0 : bucket.properties.ttl_seconds;
  if (!copy->gaps.Outdates(copy->stored_gaps, ttl, copy->has_saved_gaps)) return OkStatus();
  ASSIGN_OR_RETURN(const FoundGaps found, ReadGaps(repository_, bucket.life));
  const SavedGaps next = copy->gaps.RebasedOn(copy->stored_gaps, found.gaps);
  RETURN_IF_ERROR(WriteGaps(repository_, bucket.life, found, next));
  copy->gaps = copy->stored_gaps = next;
  return OkStatus();
}

BackupPassResult BackupPasses::RunPass() {
  BackupPassResult result;
  result.failure = SaveState(&result);
  if (!result.failure.ok()) return result;
  for (const SavedBucket& bucket : state_.buckets) {
    const std::string& name = bucket.life.name;
    if (bucket.removed_at != 0 || !bucket.has_events) continue;
    if (options_.only_bucket.value_or(name) != name) continue;
    const Status status = SaveBucket(bucket, &result);
    result.failure.Update(status);
    if (status.code() == StatusCode::kCancelled) break;
  }
  packs_.FreeMemory();
  if (result.failure.ok()) last_pass_.reset();  // it says nothing about buckets that come later
  if (result.has_saved_state || result.chunks + result.removals > 0) {
    result.failure.Update(CheckDestination());
  }
  return result;
}

}  // namespace carillon::backup
