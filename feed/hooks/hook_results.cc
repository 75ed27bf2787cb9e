#include "feed/hooks/hook_results.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/chunk/chunk_codec.h"
#include "base/chunk/chunk_writes.h"
#include "base/hash.h"
#include "base/model/event_origin.h"
#include "feed/documents.h"

namespace carillon {
namespace {

// Without its number.
ChunkKey ResultKeyOf(const Hook& hook, std::uint64_t epoch) {
  return {Epoch(epoch), kAnswerDc, kAnswerCell, hook.StoreType(), hook.name, 0};
}

// The first number that the response to one revision of a second tries.
std::uint64_t ResultNumberOf(const Hook& hook, std::uint64_t epoch, std::uint64_t revision) {
  return Hash64(fmt::format("{} {} {}", hook.name, epoch, revision)) >> 2;
}

// A hook on one node counts no removals in the revision, and a loss outdates no response.
bool IsResultOf(const Hook& hook, const HookSecond& second, const ChunkKey& result) {
  const std::uint64_t lost = RevisionOf(second.lost);
  for (const std::uint64_t revision : {RevisionOf(second.chunks), RevisionOf(second.chunks) + lost,
                                       second.Revision(), second.Revision() + lost}) {
    std::uint64_t number = ResultNumberOf(hook, result.epoch.value(), revision);
    for (int i = 0; i <= kMaxNextNumbers; ++i, number = NextChunkNumber(number)) {
      if (number == result.number) return true;
    }
  }
  return false;
}

StatusOr<std::vector<ChunkKey>> StoredResults(BucketStore* store, const Hook& hook,
                                              std::uint64_t epoch) {
  ASSIGN_OR_RETURN(VersionsBySecond versions,
                   ListVersions(store, hook.StoreBucket(), ResultKeyOf(hook, epoch),
                                EpochsFrom(epoch, epoch + 1)));
  std::vector<ChunkKey> keys;
  for (const ChunkInfo& chunk : versions[epoch]) keys.push_back(chunk.key);
  return keys;
}

StatusOr<bool> MayReplace(const std::vector<ChunkKey>& results,
                          const IsCurrentRevision& is_current) {
  return results.empty() || !is_current ? StatusOr<bool>(true) : is_current();
}

// Two owners may store results for two revisions at the same time. At least one of them then finds
// both in `stored`, and leaves only that of the current revision.
Status RemoveRivalResults(BucketStore* store, const Hook& hook, const ChunkKey& own,
                          std::vector<ChunkKey> stored, const IsCurrentRevision& is_current) {
  if (std::erase(stored, own) == 0 || stored.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const bool wins, MayReplace(stored, is_current));
  return RemoveChunks(store, hook.StoreBucket(), wins ? stored : std::vector{own});
}

}  // namespace

std::map<std::uint64_t, HookSecond> HookSecondsOf(const Hook& hook, const SecondsAnswer& page) {
  std::map<std::uint64_t, HookSecond> seconds;
  for (const ChunkKey& key : page.removed) {
    if (hook.Wants(key)) seconds[key.epoch.value()].removals.push_back(RemovalLine(key));
  }
  for (const Second& second : page.seconds) {
    for (const ChunkInfo& chunk : second.chunks) {
      if (hook.Wants(chunk.key)) seconds[second.epoch.value()].chunks.push_back(chunk);
    }
  }
  for (const ChunkInfo& chunk : page.lost) {
    if (hook.Wants(chunk.key)) seconds[chunk.key.epoch.value()].lost.push_back(chunk);
  }
  for (auto& [epoch, second] : seconds) {
    second.without = NamesOfMissing(page.without, EpochsFrom(epoch, epoch + 1));
  }
  return seconds;
}

// The results are listed first, so that none is of a later revision than its second.
Status RemoveOutdatedHookResults(BucketStore* store, const Hook& hook, const EpochRange& range) {
  if (hook.store.empty() || !store->FindBucket(hook.StoreBucket())) return OkStatus();
  const ChunkKey name = ResultKeyOf(hook, 0);
  const ListFilter of_hook{
      .dc = name.dc, .type = name.type, .subtype = name.subtype, .with_hidden = true};
  return ForEachPage(store, hook.StoreBucket(), range, of_hook, [&](const SecondsAnswer& results) {
    std::multimap<std::uint64_t, ChunkKey> keys;
    for (const Second& second : results.seconds) {
      for (const ChunkInfo& chunk : second.chunks) {
        if (chunk.key.cell == name.cell) keys.emplace(second.epoch.value(), chunk.key);
      }
    }
    if (keys.empty()) return OkStatus();
    std::vector<ChunkKey> outdated;
    const auto compare = [&](const SecondsAnswer& page) {
      for (const auto& [epoch, second] : HookSecondsOf(hook, page)) {
        if (second.removals.empty()) continue;
        for (auto [one, end] = keys.equal_range(epoch); one != end; ++one) {
          if (!IsResultOf(hook, second, one->second)) outdated.push_back(one->second);
        }
      }
      return OkStatus();
    };
    RETURN_IF_ERROR(ForEachPage(store, hook.bucket,
                                EpochsFrom(keys.begin()->first, keys.rbegin()->first + 1),
                                {.with_hidden = true}, compare));
    return RemoveChunks(store, hook.StoreBucket(), outdated);
  });
}

bool IsPermanentRefusal(const Status& status) {
  return status.code() == StatusCode::kInvalidArgument ||
         status.code() == StatusCode::kOutOfRange || status.code() == StatusCode::kNotFound;
}

// The number follows from what was asked, so another owner's response under it is as good.
Status StoreHookResult(BucketStore* store, const Hook& hook, std::uint64_t epoch,
                       std::uint64_t revision, ByteSpan lines,
                       const IsCurrentRevision& is_current) {
  if (lines.empty()) return RemoveHookResult(store, hook, epoch, is_current);
  ChunkKey key = ResultKeyOf(hook, epoch);
  key.number = ResultNumberOf(hook, epoch, revision);
  const auto is_own = [&key](const ChunkKey& one) { return one == key || IsRemainderOf(one, key); };
  ASSIGN_OR_RETURN(std::vector<ChunkKey> stored, StoredResults(store, hook, epoch));
  if (std::ranges::none_of(stored, is_own)) {
    ASSIGN_OR_RETURN(const bool may_replace, MayReplace(stored, is_current));
    if (!may_replace) return OkStatus();
    const std::size_t events = ForEachEvent(lines, [](std::string_view) { return true; });
    ChunkWrites::Order order{.bucket = hook.StoreBucket(),
                             .chunks = {MakeChunkToWrite(key, SharedBytes(EncodeChunkValue(lines)),
                                                         events, lines.size())},
                             .keys = ChunkWrites::Keys::kRestoring,
                             .last = {.epoch = key.epoch, .dc = key.dc},
                             .accepts = [](ByteSpan /*stored*/, ByteSpan /*own*/) { return true; }};
    for (const ChunkKey& old : stored) order.last.chunks.push_back(RemovalLine(old));
    RETURN_IF_ERROR(WriteChunks(store, std::move(order)).status());
    if (!is_current) return OkStatus();
    ASSIGN_OR_RETURN(stored, StoredResults(store, hook, epoch));
  }
  const auto own = std::ranges::find_if(stored, is_own);
  return own == stored.end() ? OkStatus()
                             : RemoveRivalResults(store, hook, *own, stored, is_current);
}

Status RemoveHookResult(BucketStore* store, const Hook& hook, std::uint64_t epoch,
                        const IsCurrentRevision& is_current) {
  if (hook.store.empty()) return OkStatus();
  const auto remove = [&]() -> Status {
    ASSIGN_OR_RETURN(const std::vector<ChunkKey> results, StoredResults(store, hook, epoch));
    ASSIGN_OR_RETURN(const bool may_remove, MayReplace(results, is_current));
    return may_remove ? RemoveChunks(store, hook.StoreBucket(), results) : OkStatus();
  };
  const Status status = remove();
  return IsPermanentRefusal(status) ? OkStatus() : status;
}

}  // namespace carillon
