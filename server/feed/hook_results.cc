#include "server/feed/hook_results.h"

#include <algorithm>
#include <vector>

#include "base/hash.h"
#include "base/model/event_origin.h"
#include "feed/documents.h"

namespace carillon {
namespace {

// Without its number.
ChunkKey ResultKeyOf(const Hook& hook, std::uint64_t epoch) {
  return {Epoch(epoch), "1", kAnswerCell, hook.StoreType(), hook.name, 0};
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

}  // namespace

bool IsPermanentRefusal(const Status& status) {
  return status.code() == StatusCode::kInvalidArgument ||
         status.code() == StatusCode::kOutOfRange || status.code() == StatusCode::kNotFound;
}

// The number follows from what was asked. A node that died before it had committed an answer has
// left a number that is taken: the next one is used.
Status StoreHookResult(BucketStore* store, const Hook& hook, std::uint64_t epoch,
                       std::uint64_t revision, ByteSpan lines) {
  constexpr int kMaxTries = 10;
  ChunkKey key = ResultKeyOf(hook, epoch);
  key.number = Hash64(fmt::format("{} {} {}", hook.name, epoch, revision)) >> 2;
  Status status;
  for (int i = 0; i < kMaxTries; ++i, key.number = NextChunkNumber(key.number)) {
    ASSIGN_OR_RETURN(const std::vector<ChunkKey> before, StoredResults(store, hook, epoch));
    if (std::ranges::find(before, key) != before.end()) return OkStatus();
    status = StoreLine(store, hook.StoreBucket(), key, lines, before);
    const bool was_removed = status.code() == StatusCode::kNotFound;
    if (was_removed && before.empty()) return OkStatus();  // somebody has deleted it
    if (!was_removed && status.code() != StatusCode::kAlreadyExists) return status;
  }
  return status;
}

Status RemoveHookResult(BucketStore* store, const Hook& hook, std::uint64_t epoch) {
  if (hook.store.empty()) return OkStatus();
  const auto versions = StoredResults(store, hook, epoch);
  const Status status =
      versions.ok() ? RemoveChunks(store, hook.StoreBucket(), *versions) : versions.status();
  return IsPermanentRefusal(status) ? OkStatus() : status;
}

}  // namespace carillon
