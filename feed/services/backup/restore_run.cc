#include "feed/services/backup/restore_run.h"

#include <algorithm>
#include <utility>

#include "base/model/bucket_edges.h"
#include "base/model/system_buckets.h"
#include "client/read/client_bucket_store.h"
#include "feed/documents.h"
#include "feed/services/backup/gaps.h"
#include "feed/services/cluster/refill_target.h"
#include "proto/replicated_dc.h"
#include "ring/changes/bucket_change.h"

namespace carillon::backup {
namespace {

Status NoSavedBucket(const SavedState& newest, const std::string& name) {
  for (auto bucket = newest.buckets.rbegin(); bucket != newest.buckets.rend(); ++bucket) {
    if (bucket->life.name != name || !bucket->has_events) continue;
    if (bucket->removed_at == 0)
      return NotFound("the backup did not have bucket '{}' at the time of --as-of", name);
    return NotFound("bucket '{}' was removed before {}: give an earlier time with --as-of", name,
                    TimeText(bucket->removed_at));
  }
  return NotFound("the backup has no events of a bucket '{}'", name);
}

// Whether the bucket is as a new cluster has it.
StatusOr<bool> IsUntouchedBucket(const NamedBucket& bucket, CopySide* side) {
  const bool is_default = bucket.name == kDefaultBucket || bucket.name == kRollupsBucket;
  if (!is_default || WithLaterProperties(bucket.properties, {}) != BucketProperties()) return false;
  ASSIGN_OR_RETURN(const SideHours hours, side->ListHours(kEveryEpoch));
  return hours.tokens.empty();
}

}  // namespace

RestoreRun::RestoreRun(Client* client, carillon::Catalog* catalog, Repository* repository,
                       RestoreChoice choice, Progress progress)
    : client_(client),
      catalog_(catalog),
      repository_(repository),
      choice_(std::move(choice)),
      progress_(std::move(progress)) {}

Status RestoreRun::ReadStates() {
  ASSIGN_OR_RETURN(saved_cluster_, repository_->ReadIdentity());
  ASSIGN_OR_RETURN(auto newest, repository_->FindState());
  if (!newest) return NotFound("the backup in {} is empty", repository_->place());
  state_ = newest_ = std::move(newest->second);
  if (const std::uint64_t as_of = choice_.filter.as_of; as_of < newest->first.time) {
    ASSIGN_OR_RETURN(auto then, repository_->FindState(as_of));
    if (!then) {
      ASSIGN_OR_RETURN(const FileSet states, repository_->ListStates());
      return NotFound("the backup begins at {}: give a later --as-of",
                      TimeText(std::min(newest->first, *states.files.begin()).time));
    }
    state_ = std::move(then->second);
  }
  ASSIGN_OR_RETURN(all_states_, CheckStates(repository_));
  ASSIGN_OR_RETURN(const Uuid cluster, client_->GetClusterId());
  is_own_cluster_ = cluster == saved_cluster_;
  return OkStatus();
}

void RestoreRun::Add(const SavedBucket& saved, RestoreRequest request) {
  const bool is_renamed = !choice_.into.empty() && saved.life.name == choice_.bucket;
  Bucket& bucket = buckets_.emplace_back(
      Bucket{.saved = saved, .name = is_renamed ? choice_.into : saved.life.name});
  if (const SavedBucket* const now = newest_.FindLife(saved.life)) {
    bucket.saved.removed_at = now->removed_at;
    request.expired_before = std::max(FirstTaken(now->properties.ttl_seconds, repository_->Now()),
                                      all_states_.EdgesOf(saved.life, repository_->Now()).whole);
  }
  request.bucket = saved.life;
  request.filter.as_of = choice_.filter.as_of;
  request.reads_first = choice_.reads_first;
  bucket.request = std::move(request);
}

// Only the restore of a view needs a right on the bucket of the definitions.
StatusOr<bool> RestoreRun::NeedsViews(const SavedBucket& views) {
  if (!choice_.bucket || !choice_.into.empty()) return !choice_.bucket;
  ASSIGN_OR_RETURN(const LoadedHour hour, repository_->LoadHour({views.life, 0}));
  const SidePage page = PageOf(hour.catalog, kDefinitionsSecond,
                               {.as_of = choice_.filter.as_of, .subtype = choice_.bucket}, 1);
  return !page.seconds.empty() && !page.seconds.front().chunks.empty();
}

// Definitions come last: a view that found its rows missing would compute them from what is there,
// and a hook would deliver everything. Checkpoints of views hold the old cluster's tokens.
Status RestoreRun::ChooseBuckets() {
  const SavedBucket* const views = state_.FindBucket(kViewsBucket);
  const bool has_views = views != nullptr && views->is_system() && views->has_events;
  if (choice_.bucket) {
    const SavedBucket* const saved = state_.FindBucket(*choice_.bucket);
    if (saved == nullptr || !saved->has_events) return NoSavedBucket(newest_, *choice_.bucket);
    if (saved->is_system()) {
      return InvalidArgument("'{}' is a system bucket: see --with", *choice_.bucket);
    }
    Add(*saved, {.range = {choice_.from.value_or(kEveryEpoch.first),
                           choice_.to.value_or(kEveryEpoch.limit)},
                 .filter = choice_.filter});
  } else {
    for (const SavedBucket& saved : state_.buckets) {
      const bool is_wanted = !saved.is_system() || saved.life.name == kDictionaryBucket;
      if (saved.removed_at == 0 && is_wanted) Add(saved, {});
    }
  }
  ASSIGN_OR_RETURN(const bool needs_views, has_views ? NeedsViews(*views) : false);
  if (needs_views) {
    Add(*views, {.range = kDefinitionsSecond, .filter = {.subtype = choice_.bucket}});
  }
  // The states of alerts are not saved: their bucket is only created.
  const bool with_alerts = choice_.with.contains("alerts");
  for (const auto& [name, is_wanted] :
       {std::pair(kSavedItemsBucket, !choice_.bucket),
        std::pair(kHooksBucket, choice_.with.contains("hooks")),
        std::pair(kGroupsBucket, choice_.with.contains("groups")),
        std::pair(kAlertStateBucket, with_alerts), std::pair(kAlertRulesBucket, with_alerts)}) {
    const SavedBucket* const saved = state_.FindBucket(name);
    if (saved == nullptr || !saved->is_system()) continue;
    if (is_wanted) {
      Add(*saved, {});
    } else if (!choice_.bucket && name != kAlertStateBucket) {
      left_out_.emplace_back(name == kAlertRulesBucket ? "alerts" : name);
    }
  }
  return OkStatus();
}

Status RestoreRun::PrepareBucket(Bucket* bucket, const std::vector<NamedBucket>& present) {
  RefillTarget side(repository_->environment(), client_, catalog_, {.bucket = bucket->name});
  const auto there = std::ranges::find(present, bucket->name, &NamedBucket::name);
  if (there != present.end()) bucket->edges = there->edges.value_or(BucketEdges());
  side.SetEdges(bucket->edges);
  const bool is_system = bucket->saved.is_system();
  bucket->properties = bucket->saved.properties;
  if (!is_system && choice_.ttl_seconds) bucket->properties.ttl_seconds = *choice_.ttl_seconds;
  // The admin may have chosen them for this cluster's racks and queries.
  if (there != present.end() && there->properties != WithLaterProperties(there->properties)) {
    bucket->properties = WithLaterProperties(bucket->properties, there->properties);
  }
  const std::uint64_t wanted_ttl = bucket->properties.ttl_seconds;
  if (there == present.end()) {
    // The list lacks the buckets on which the user has no right.
    const Status absent = side.GetProperties().status();
    if (absent.code() != StatusCode::kNotFound) RETURN_IF_ERROR(absent);
    bucket->change = Bucket::Change::kCreate;
  } else if (IsClosed(there->properties)) {
    return FailedPrecondition("bucket '{}' is being removed: wait for it (carillon job list)",
                              bucket->name);
  } else if (there->properties != bucket->properties) {
    ASSIGN_OR_RETURN(const bool is_untouched, IsUntouchedBucket(*there, &side));
    if (is_untouched && !is_own_cluster_) bucket->change = Bucket::Change::kSet;
    if (bucket->change == Bucket::Change::kNone) bucket->properties = there->properties;
  }
  if (!bucket->saved.has_events) return OkStatus();
  ASSIGN_OR_RETURN(const std::string unfinished,
                   DescribeUnfinishedPass(repository_, bucket->saved.life, choice_.filter.as_of));
  if (!unfinished.empty()) warnings_.push_back(unfinished);

  ASSIGN_OR_RETURN(FoundGaps found, ReadGaps(repository_, bucket->saved.life));
  // The bucket itself knows whether its loss is still open.
  if (is_own_cluster_ && there != present.end() && bucket->name == bucket->saved.life.name) {
    found.gaps.lost = {};
  }
  found.gaps.Erase(
      {.first = Epoch(), .limit = FirstTaken(bucket->properties.ttl_seconds, repository_->Now())});
  bucket->gaps = found.gaps.Describe(bucket->saved.life.name, bucket->request.range);

  // Without --from, the bucket must take what the saved one would still keep.
  const bool keeps_as_long = wanted_ttl == bucket->properties.ttl_seconds;
  bucket->request.must_fit_from = choice_.from.value_or(
      keeps_as_long ? kEveryEpoch.limit : FirstTaken(wanted_ttl, repository_->Now()));
  bucket->events = std::make_unique<BucketRestore>(repository_, bucket->request, progress_);
  ASSIGN_OR_RETURN(bucket->preview,
                   bucket->events->Prepare(there == present.end() ? nullptr : &side, bucket->name,
                                           bucket->properties));
  if (choice_.bucket && bucket->saved.removed_at != 0 && bucket->preview.saved_hours == 0) {
    return NotFound("the removed bucket '{}' was empty, or a prune has erased it",
                    bucket->saved.life.name);
  }
  return OkStatus();
}

Status RestoreRun::Prepare() {
  RETURN_IF_ERROR(ReadStates());
  if ((choice_.is_only_accounts || choice_.with.contains("accounts")) && !state_.accounts) {
    return NotFound("the backup has no users and tenants: it was made with --no-accounts");
  }
  if (choice_.is_only_accounts) return OkStatus();
  RETURN_IF_ERROR(ChooseBuckets());
  ASSIGN_OR_RETURN(const std::vector<NamedBucket> present, client_->ListBuckets());
  for (Bucket& bucket : buckets_) {
    RETURN_IF_ERROR(PrepareBucket(&bucket, present));
    const bool is_filtered =
        !bucket.request.filter.type.empty() || !bucket.request.filter.dc.empty();
    if (is_filtered && !bucket.preview.has_matching_streams && bucket.preview.damage.empty()) {
      return NotFound(
          "the backup has no events of bucket '{}' with this --type and --dc in the range",
          bucket.saved.life.name);
    }
    if (bucket.preview.returning.empty()) continue;
    ASSIGN_OR_RETURN(const std::vector<v1::Copy> copies, catalog_->ListCopies(bucket.name));
    for (const auto& [time, undone] : bucket.preview.returning) {
      RETURN_IF_ERROR(CheckNotReplicated(copies, bucket.name, choice_.filter.dc, undone.seconds,
                                         repository_->Now()));
    }
  }
  return OkStatus();
}

Status RestoreRun::ChangeBucket(const Bucket& bucket) {
  if (bucket.change == Bucket::Change::kNone) return OkStatus();
  const BucketChange change = ChangeOfNewBucket(bucket.properties);
  const Status status = bucket.change == Bucket::Change::kCreate
                            ? client_->CreateBucket(bucket.name, change).status()
                            : client_->SetBucket(bucket.name, change).status();
  // The answer to the first try may have been lost.
  return status.code() == StatusCode::kAlreadyExists ? OkStatus() : status;
}

// A backup saves only readable chunks. So if this bucket's backup has saved a chunk after a
// deletion, the deletion has examined that chunk, or is older than it.
std::optional<std::uint64_t> RestoreRun::WrittenAt(const Bucket& bucket,
                                                   const ChunkKey& key) const {
  const std::optional<std::uint64_t> saved_at = bucket.events->FindSaveTime(key);
  const bool is_own_bucket = is_own_cluster_ && bucket.name == bucket.saved.life.name;
  return saved_at && !is_own_bucket ? 0 : saved_at;
}

Status RestoreRun::RestoreBuckets() {
  for (const Bucket& bucket : buckets_) {
    RETURN_IF_ERROR(Annotate(ChangeBucket(bucket), "bucket " + bucket.name));
  }
  for (Bucket& bucket : buckets_) {
    if (bucket.events == nullptr) continue;
    RefillRequest refill{.bucket = bucket.name};
    if (choice_.filter.as_of != kLatest) refill.as_of = choice_.filter.as_of;
    RefillTarget side(repository_->environment(), client_, catalog_, std::move(refill),
                      [&](const ChunkKey& chunk) { return WrittenAt(bucket, chunk); });
    side.SetEdges(bucket.edges);
    ClientBucketStore store(client_);
    ChunkOpener opener(&store);
    RETURN_IF_ERROR(Annotate(bucket.events->Run(&side, &opener), "bucket " + bucket.name));
    bucket.deleted_events = side.deleted_events();
    const LineFilter& filter = bucket.request.filter;
    bucket.rest = side.DescribeRest(bucket.request.range, {.dc = filter.dc, .type = filter.type});
    if (!bucket.events->result().has_stored_dictionaries) continue;
    // A deletion may have retired them. No writer must take them up again.
    v1::ReplaceDictionariesRequest request;
    request.set_name(bucket.name);
    RETURN_IF_ERROR(catalog_->ReplaceDictionaries(request).status());
  }
  return OkStatus();
}

// In the backup's own cluster, they would bring back users and keys that were removed on purpose.
bool RestoreRun::WantsAccounts() const {
  return choice_.with.contains("accounts") || choice_.is_only_accounts ||
         (!choice_.bucket && !is_own_cluster_);
}

StatusOr<bool> RestoreRun::RestoreAccounts() {
  if (!WantsAccounts() || !state_.accounts) return false;
  const bool merges = choice_.with.contains("accounts");
  ASSIGN_OR_RETURN(const UserSection users, DecodeUserSection(state_.accounts->users));
  ASSIGN_OR_RETURN(const TenantSection tenants, DecodeTenantSection(state_.accounts->tenants));
  if (users.users.empty() && tenants.tenants.empty()) return false;
  RETURN_IF_ERROR(
      catalog_->ImportAccounts({state_.accounts->users, state_.accounts->tenants}, merges));
  return true;
}

}  // namespace carillon::backup
