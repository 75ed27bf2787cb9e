#include "feed/services/replication/replication_link.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include <fmt/ranges.h>

#include "base/chunk/dictionary.h"
#include "base/chunk/stored_dictionaries.h"
#include "base/contains.h"
#include "base/hash.h"
#include "base/model/listings.h"
#include "base/model/system_buckets.h"
#include "client/read/client_bucket_store.h"
#include "feed/services/copy/time_text.h"
#include "feed/services/replication/deletions_to_repeat.h"

namespace carillon {
namespace {

// "events.ams", if that is short and cannot be read in two ways.
std::string WriterOfDc(const std::string& dc) {
  return WriterNameOf("replication." + dc);
}

std::string ReplicationName(const std::string& bucket, const std::string& dc) {
  std::string name = bucket + "." + dc;
  if (name.size() <= kMaxNameBytes && std::ranges::count(name, '.') == 1) return name;
  return fmt::format("{}-{:08x}", name.substr(0, kMaxNameBytes - 9),
                     Hash64(bucket + ":" + dc) >> 32);
}

}  // namespace

std::string WriterOfReplication(const v1::Copy& copy) {
  const std::string name = WriterOfDc(copy.dc());
  const std::uint64_t number = copy.replication().writer();
  return SealOf(name, {}).number() == number ? name : std::to_string(number);
}

ReplicationLink::ReplicationLink(Environment* environment, LinkOptions options, Client* source,
                                 Catalog* source_catalog, Client* target, Catalog* target_catalog)
    : environment_(environment),
      options_(std::move(options)),
      source_{source, source_catalog, "source"},
      target_{target, target_catalog, "target"} {}

RefillTarget ReplicationLink::TargetToFill(bool is_home) const {
  const RefillRequest request{
      .bucket = options_.bucket,
      .source = is_home ? RefillRequest::Source::kCopy : RefillRequest::Source::kFollowed};
  return {environment_, target_.client, target_.catalog, request, {}, target_.label};
}

StatusOr<Epoch> ReplicationLink::FindFirstUncopied(const BucketEdges& source, Epoch since) {
  if (!source.WasRemovedEarly({since, kEveryEpoch.limit})) return source.removed_before;
  ASSIGN_OR_RETURN(const bool has_reached,
                   TargetHasEvents({Epoch(source.removed_before.value() - 1), kEveryEpoch.limit}));
  return has_reached ? source.removed_before : since;
}

StatusOr<std::optional<v1::Copy>> ReplicationLink::FindReplication(const End& end) const {
  const StatusOr<std::vector<v1::Copy>> all = end.catalog->ListCopies(options_.bucket);
  RETURN_IF_ERROR(Annotate(all.status(), end.label));
  const auto found =
      std::ranges::find(*all, ReplicationName(options_.bucket, options_.dc), &v1::Copy::name);
  return found == all->end() ? std::nullopt : std::optional(*found);
}

Status ReplicationLink::End::CheckId() {
  const StatusOr<Uuid> now = client->GetClusterId();
  RETURN_IF_ERROR(Annotate(now.status(), label));
  if (id.value_or(*now) != *now)
    return Aborted("the {} is another cluster now: its cluster id has changed", label);
  id = *now;
  return OkStatus();
}

Status ReplicationLink::CheckClusters() {
  RETURN_IF_ERROR(target_.CheckId());
  RETURN_IF_ERROR(options_.explain_source_failure(source_.CheckId()));
  if (source_.id != target_.id) return OkStatus();
  return FailedPrecondition(
      "the source and the target are the same cluster: --endpoint names the target");
}

StatusOr<v1::Copy> ReplicationLink::MakeStatus() {
  const std::string& bucket = options_.bucket;
  RETURN_IF_ERROR(CheckClusters());
  for (const End* end : {&source_, &target_}) {
    ASSIGN_OR_RETURN(const BucketProperties properties, SideOf(*end).GetProperties());
    if (IsSystemBucket(bucket) && IsSystemBucket(bucket, properties)) {
      return FailedPrecondition("'{}' is a system bucket: each cluster has its own", bucket);
    }
    const Status view = end->catalog->FindView(bucket).status();
    if (view.ok()) {
      return FailedPrecondition(
          "'{}' is a view in the {}: replicate its events, and create the view in both clusters",
          bucket, end->label);
    }
    if (view.code() != StatusCode::kNotFound) return Annotate(view, end->label);
  }
  ASSIGN_OR_RETURN(const std::uint64_t removed_at, SourceSide().GetRemovalTime());
  RETURN_IF_ERROR(CheckRemovalIsHarmless(removed_at));
  v1::Copy status;
  status.set_name(ReplicationName(bucket, options_.dc));
  status.set_kind("replication");
  status.set_bucket(bucket);
  status.set_dc(options_.dc);
  status.mutable_replication()->set_writer(SealOf(WriterOfDc(options_.dc), {}).number());
  status.mutable_replication()->set_source_removed_at(removed_at);
  return status;
}

StatusOr<bool> ReplicationLink::TargetHasEvents(EpochRange range) {
  const auto has_events = [](const SecondsAnswer& page) {
    return !std::ranges::all_of(page.seconds, [](const auto& one) { return one.chunks.empty(); });
  };
  ClientBucketStore store(target_.client);
  const auto found = AnyPage(&store, options_.bucket, range,
                             {.dc = options_.dc, .lost = LostChunks::kListed}, has_events);
  return found.ok() ? found : Annotate(found.status(), target_.label);
}

// The source lists a removal for each chunk of its earlier bucket.
Status ReplicationLink::CheckRemovalIsHarmless(std::uint64_t removed_at) {
  if (removed_at == 0) return OkStatus();
  ASSIGN_OR_RETURN(
      const bool has_events,
      TargetHasEvents(EpochsFrom(options_.since.value_or(Epoch()).value(), removed_at + 1)));
  if (!has_events) return OkStatus();
  return FailedPrecondition(
      "the source's bucket '{}' was removed at {}, and replicating the deletion of its chunks "
      "would delete events here: add --from {} to keep them, also if the source has restored the "
      "bucket",
      options_.bucket, TimeText(removed_at), removed_at + 1);
}

// The limit of the seconds in `range` in which the target has a chunk that no deletion of the
// source reaches. Such a chunk has expired or is lost in the source, or a deletion in the target
// has given it other bytes than the source has under its key. 0: there is none.
StatusOr<Epoch> ReplicationLink::FindLimitOfUnreached(EpochRange range) {
  ClientBucketStore source(source_.client);
  ClientBucketStore target(target_.client);
  const ListFilter filter{.dc = options_.dc};
  Epoch limit;
  const auto compare = [&](const SecondsAnswer& copied) -> Status {
    if (copied.seconds.empty()) return OkStatus();
    std::map<ChunkKey, std::uint32_t> unknown;  // with their CRCs
    for (const Second& second : copied.seconds) {
      for (const ChunkInfo& chunk : second.chunks) unknown[chunk.key] = chunk.value_crc;
    }
    const auto erase_same = [&](const ChunkKey& key, std::uint32_t crc) {
      const auto found = unknown.find(key);
      if (found != unknown.end() && found->second == crc) unknown.erase(found);
    };
    const auto erase_known = [&](const SecondsAnswer& page) {
      for (const Second& second : page.seconds) {
        for (const ChunkInfo& chunk : second.chunks) erase_same(chunk.key, chunk.value_crc);
      }
      for (const auto& [key, crc] : page.removed_crcs) erase_same(key, crc);
      for (const ChunkKey& key : page.removed) {
        if (!page.removed_crcs.contains(key)) unknown.erase(key);
      }
      return OkStatus();
    };
    const EpochRange seconds =
        EpochsFrom(copied.seconds.front().epoch.value(), copied.seconds.back().epoch.value() + 1);
    RETURN_IF_ERROR(ForEachPage(&source, options_.bucket, seconds, filter, erase_known));
    if (!unknown.empty()) limit = Epoch(unknown.rbegin()->first.epoch.value() + 1);
    return OkStatus();
  };
  if (range.first < range.limit) {
    RETURN_IF_ERROR(ForEachPage(&target, options_.bucket, range, filter, compare));
  }
  return limit;
}

Status ReplicationLink::FindDeletionsToRepeat(v1::Copy* status, std::uint64_t applied_until) {
  const std::uint64_t now = environment_->NowSeconds();
  ASSIGN_OR_RETURN(const NamedBucket source, SourceSide().GetBucket());
  ASSIGN_OR_RETURN(const NamedBucket target, TargetSide().GetBucket());
  // By one clock, so that equal ttls leave no second between them.
  const Epoch source_shown = EdgesOf({.ttl_seconds = source.properties.ttl_seconds}, now).shown;
  const Epoch target_shown = EdgesOf({.ttl_seconds = target.properties.ttl_seconds}, now).shown;
  DeletionsOfClusters clusters;
  clusters.applied_until = applied_until;
  EpochRange& only = clusters.only_in_target;
  only = {.first = target_shown,
          .limit = std::max(source_shown, Epoch(status->replication().since()))};
  const auto deletions = [&](const End& end, bool with_first_hidden) {
    v1::GetBucketRemovalRequest request;
    request.set_name(options_.bucket);
    request.set_with_first_hidden(with_first_hidden);
    const auto removal = end.catalog->Call(request);
    return removal.ok() ? removal : Annotate(removal.status(), end.label);
  };
  const BucketEdges source_edges = source.EdgesOrUnknown(now);
  std::map<std::string, Epoch> limits;
  clusters.find_missed = [&](const v1::Deletion& deletion) -> StatusOr<Epoch> {
    if (!source_edges.ShowsExpiredSeconds()) return Epoch();
    // A new conflict may be a chunk that the deletion did not reach.
    const std::string name = fmt::format("{} {} {} {}", deletion.job(), deletion.finished_at(),
                                         source_edges.ttl_seconds, status->conflicts());
    if (const auto known = missed_limits_.find(name); known != missed_limits_.end()) {
      return limits[name] = known->second;
    }
    ASSIGN_OR_RETURN(
        limits[name],
        FindLimitOfUnreached({.first = std::max(Epoch(deletion.from()), only.limit),
                              .limit = std::min(Epoch(deletion.to()), source_edges.whole)}));
    return limits[name];
  };
  const bool has_open = !status->replication().deletions_to_repeat().empty();
  if (has_open) {
    ASSIGN_OR_RETURN(const std::optional<v1::Copy> stored, FindStatus());
    status->mutable_replication()->set_deletions_dismissed_to(
        stored.value_or(*status).replication().deletions_dismissed_to());
  }
  ASSIGN_OR_RETURN(const auto of_source, deletions(source_, /*with_first_hidden=*/false));
  clusters.source = of_source.deletions();
  ASSIGN_OR_RETURN(const std::optional<v1::Copy> upstream, FindReplication(source_));
  if (upstream) clusters.upstream = upstream->replication();
  EpochRange hidden{.first = target_shown, .limit = target_shown};  // in the target
  if (has_open || upstream || !clusters.source.empty()) {
    ASSIGN_OR_RETURN(const auto of_target, deletions(target_, /*with_first_hidden=*/true));
    clusters.target = of_target.deletions();
    if (of_target.has_first_hidden()) {
      only.first = hidden.first = Epoch(of_target.first_hidden());
      only.limit = std::max(only.limit, hidden.limit);
    }
  }
  clusters.has_events = [&](const EpochRange& range) -> StatusOr<bool> {
    if (std::max(range.first, hidden.first) < std::min(range.limit, hidden.limit)) return true;
    return TargetHasEvents(range);
  };
  RETURN_IF_ERROR(UpdateDeletionsToRepeat(clusters, status));
  missed_limits_ = std::move(limits);
  return OkStatus();
}

Status ReplicationLink::RetireDictionaries() {
  const auto list = [this](const End& end) -> StatusOr<SecondsPage> {
    auto page = end.client->ListSeconds({.bucket = kDictionaryBucket,
                                         .range = kDictionarySecond,
                                         .filter = {.dc = options_.dc, .subtype = options_.bucket},
                                         .handles_partial = true});
    if (page.status().code() == StatusCode::kNotFound) return SecondsPage();  // no such bucket yet
    RETURN_IF_ERROR(Annotate(page.status(), end.label));
    return page;
  };
  ASSIGN_OR_RETURN(const SecondsPage source, list(source_));
  std::set<ChunkKey> retired(source.removed.begin(), source.removed.end());
  for (const StoredDictionary& one : DictionariesOf(source.seconds)) {
    if (one.retired_at) retired.insert(one.chunk.key);
  }
  ASSIGN_OR_RETURN(const SecondsPage target, list(target_));
  for (const StoredDictionary& one : DictionariesOf(target.seconds)) {
    const ChunkKey& key = one.chunk.key;
    if (one.retired_at || !retired.contains(key)) continue;
    v1::ReplaceDictionariesRequest request;
    request.set_name(options_.bucket);
    request.set_dc(key.dc);
    request.set_cell(key.cell);
    request.set_type(key.type);
    request.set_id(key.number);
    RETURN_IF_ERROR(
        Annotate(target_.catalog->ReplaceDictionaries(request).status(), target_.label));
  }
  return OkStatus();
}

Status ReplicationLink::CheckNotWrittenHere() {
  const std::uint64_t now = environment_->NowSeconds();
  ASSIGN_OR_RETURN(const SidePage page,
                   TargetSide().ListSeconds(EpochsFrom(now, now + 1), {.dc = options_.dc},
                                            CopySide::Detail::kDigests));
  if (!page.watermarks.contains(options_.dc) || Contains(page.idle_dcs, options_.dc)) {
    return OkStatus();
  }
  return FailedPrecondition(
      "dc {} has had writers in the target within the last 2 minutes: give each cluster a dc of "
      "its own, or use --once",
      options_.dc);
}

// With seals in a circle, each cluster would wait for the other.
Status ReplicationLink::UpdateFromSource(v1::Copy* status) {
  RETURN_IF_ERROR(CheckClusters());
  ASSIGN_OR_RETURN(const std::optional<v1::Copy> upstream, FindReplication(source_));
  v1::Replication* const link = status->mutable_replication();
  auto path = upstream.value_or(v1::Copy()).replication().path();
  if (std::ranges::count(path, ToString(target_.id.value_or(Uuid()))) != 0) {
    return FailedPrecondition(
        "the source gets dc {} from this cluster, so this replication would form a circle. To "
        "fetch missing events, use --once; to reverse the direction, run carillon replicate "
        "remove {} at the source",
        options_.dc, status->name());
  }
  path.Add(ToString(source_.id.value_or(Uuid())));
  *link->mutable_path() = std::move(path);
  ASSIGN_OR_RETURN(const NamedBucket bucket, SourceSide().GetBucket());
  link->set_source_ttl_seconds(bucket.properties.ttl_seconds);
  source_edges_ = bucket.edges.value_or(BucketEdges());
  return OkStatus();
}

Status ReplicationLink::EraseReplicatedDcs(std::set<std::string>* dcs) {
  dcs->erase(options_.dc);
  for (const End* end : {&source_, &target_}) {
    if (dcs->empty()) break;
    ASSIGN_OR_RETURN(const auto copies, end->catalog->ListCopies(options_.bucket));
    for (const v1::Copy& copy : copies) {
      if (copy.has_replication()) dcs->erase(copy.dc());
    }
  }
  return OkStatus();
}

StatusOr<std::set<std::string>> ReplicationLink::FindUnreplicatedDcs() {
  constexpr std::uint64_t kRecentSeconds = 90;
  ASSIGN_OR_RETURN(const SidePage page,
                   SourceSide().ListSeconds(
                       {Epoch(environment_->NowSeconds() - kRecentSeconds), kEveryEpoch.limit}, {},
                       CopySide::Detail::kDigests));
  std::set<std::string> dcs;
  for (const SideSecond& second : page.seconds) dcs.insert(second.dc);
  RETURN_IF_ERROR(EraseReplicatedDcs(&dcs));
  return dcs;
}

StatusOr<std::string> ReplicationLink::DescribeMissingDc() {
  constexpr std::uint64_t kRecentSeconds = 60;
  std::set<std::string> dcs;
  for (const std::uint64_t first :
       {environment_->NowSeconds() - kRecentSeconds, std::uint64_t{0}}) {
    ASSIGN_OR_RETURN(const SidePage page,
                     SourceSide().ListSeconds({Epoch(first), kEveryEpoch.limit}, {},
                                              CopySide::Detail::kDigests));
    for (const auto& [dc, mark] : page.watermarks) dcs.insert(dc);
    for (const SideSecond& second : page.seconds) dcs.insert(second.dc);
    if (dcs.contains(options_.dc)) return "";
  }
  RETURN_IF_ERROR(EraseReplicatedDcs(&dcs));
  if (dcs.empty()) return "";
  return fmt::format("found no events of dc {} in the source, which has dc {}: check --dc",
                     options_.dc, fmt::join(dcs, ", "));
}

StatusOr<bool> ReplicationLink::IsSourceBucketRemoved(const v1::Copy& status) {
  ASSIGN_OR_RETURN(const std::uint64_t removed_at, SourceSide().GetRemovalTime());
  return removed_at > status.replication().source_removed_at();
}

}  // namespace carillon
