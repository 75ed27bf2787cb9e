#include "server/feed/record_janitor.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

namespace carillon {
namespace {

// A follower may write once more after it was removed.
constexpr auto kFirstSweepAfter = std::chrono::seconds(5);
constexpr auto kSweepEvery = std::chrono::hours(24);
constexpr Duration kCheckClockEvery = std::chrono::minutes(1);

// A record is needed as long as its events are stored, also hidden ones, or they would be delivered
// again. And for some days more: the ttl may be raised, and an export would then write a late event
// over the file of those that have expired.
StatusOr<std::uint64_t> OldestNeeded(BucketStore* store, const std::string& bucket) {
  ASSIGN_OR_RETURN(const Epoch stored, FindFirstStored(store, bucket));
  const std::uint64_t now = store->SettledSeconds();
  const std::uint64_t first = std::min(stored.value(), now - std::min(now, kOldLookBack));
  return first - std::min(first, 2 * kHourSeconds);
}

}  // namespace

RecordJanitor::RecordJanitor(BucketStore* store, Kind kind, Specs specs)
    : store_(store), kind_(std::move(kind)), specs_(std::move(specs)) {}

FollowerSpec RecordJanitor::SpecOf(const Kind& kind) {
  return {.name = "cleanup of bucket " + kind.bucket,
          .bucket = {},
          .since = 0,
          .system_bucket = kind.bucket,
          .owner_key = {Epoch(0), "1", "janitor", kCheckpointType, "", 0},
          .checkpoint_key = {}};
}

StatusOr<std::uint64_t> RecordJanitor::Load(const Checkpoint& /*checkpoint*/) {
  due_at_ = store_->clock().Now() + kFirstSweepAfter;
  from_ = Epoch(0);
  awaits_clock_ = false;
  return 0;
}

StatusOr<Duration> RecordJanitor::Follow(const Turn& /*turn*/) {
  const Instant now = store_->clock().Now();
  const bool is_settled = store_->clock().SettledNow().has_value();
  if (now < due_at_ && !awaits_clock_) return due_at_ - now;
  if (now < due_at_ && !is_settled) return kCheckClockEvery;
  due_at_ = now;
  if (from_ == Epoch(0) || !is_settled) awaits_clock_ = !is_settled;
  std::string types = kCheckpointType;
  for (const std::string& type : {kind_.record_type, kind_.request_type}) {
    if (!type.empty()) types += "," + type;
  }
  ASSIGN_OR_RETURN(const SecondsAnswer page,
                   store_->ListSeconds(kind_.bucket, {.first = from_, .limit = kEveryEpoch.limit},
                                       {.dc = "1", .type = types}));
  RETURN_IF_ERROR(Sweep(page));
  from_ = page.next_from.value_or(Epoch(0));
  if (page.next_from) return Duration(0);
  due_at_ = now + kSweepEvery;
  return awaits_clock_ ? kCheckClockEvery : kSweepEvery;
}

// The definitions are read after the list, so they have the follower of each record that is new.
Status RecordJanitor::Sweep(const SecondsAnswer& page) {
  if (std::ranges::all_of(page.seconds, [](const Second& one) { return one.chunks.empty(); })) {
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const SecondsAnswer defined,
                   store_->ListSeconds(kind_.bucket, kDefinitionsSecond,
                                       {.dc = "1", .type = kind_.definition_type}));
  if (defined.seconds.empty()) return OkStatus();  // a user's own bucket of this name
  ASSIGN_OR_RETURN(const auto specs, specs_());
  std::set<std::string> names;
  std::set<std::string> unknown;  // of a later version, or replaced since the list
  for (const ChunkInfo& chunk : defined.seconds.front().chunks) {
    names.insert(chunk.key.subtype);
    if (!specs.contains(chunk.key)) unknown.insert(chunk.key.subtype);
  }
  std::map<std::pair<std::string, std::string>, std::uint64_t> oldest;  // by name and cell
  for (const auto& [key, spec] : specs) {
    ASSIGN_OR_RETURN(const std::uint64_t first, OldestNeeded(store_, spec.bucket));
    oldest[{spec.checkpoint_key.subtype, spec.checkpoint_key.cell}] = first;
  }
  const auto is_needed = [&](const ChunkKey& key) {
    if (key.type == kind_.request_type) return names.contains(key.subtype);
    const auto found = oldest.find({key.subtype, key.cell});
    if (found == oldest.end()) return unknown.contains(key.subtype);
    if (key.type != kCheckpointType) return key.epoch.value() >= found->second;
    const std::uint64_t day = Checkpoint::DayOf(key);
    return day == 0 || (day + 1) * kDaySeconds > found->second;
  };
  std::vector<ChunkKey> left_over;
  for (const Second& second : page.seconds) {
    const std::set<ChunkKey> outdated = OutdatedProgress(kind_.bucket, second.chunks);
    for (const ChunkInfo& chunk : second.chunks) {
      if (!is_needed(chunk.key) || outdated.contains(chunk.key)) left_over.push_back(chunk.key);
    }
  }
  return RemoveChunks(store_, kind_.bucket, left_over);
}

}  // namespace carillon
