#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "feed/bucket_store.h"
#include "feed/hooks/hook.h"

// Stores a hook's response for a second as a chunk of the bucket that the hook names.
namespace carillon {

// A hook's chunks of one second, from all dcs.
struct HookSecond {
  std::vector<ChunkInfo> chunks;
  std::vector<ChunkInfo> removals;
  std::vector<ChunkInfo> lost;
  std::vector<std::string> without;  // the writers that it lacks
  HookLack Lack() const { return {.lost = lost.size(), .without = without}; }
  // With the removals: a deletion may undo a change whose delivery was never recorded.
  std::uint64_t Revision() const { return RevisionOf(chunks) + RevisionOf(removals); }
};
// The seconds of `page` that `hook` wants, by epoch.
std::map<std::uint64_t, HookSecond> HookSecondsOf(const Hook& hook, const SecondsAnswer& page);

// Whether a second is still in the revision that was delivered. The functions below call it before
// they remove a stored response, which another owner of the hook may have stored for a later
// revision. Null: they do not check.
using IsCurrentRevision = std::function<StatusOr<bool>()>;

// Stores the hook's response to one revision of a second, replacing earlier responses, also if it
// is empty. A retry stores nothing twice, and does not restore a response that a user has deleted.
Status StoreHookResult(BucketStore* store, const Hook& hook, std::uint64_t epoch,
                       std::uint64_t revision, ByteSpan lines, const IsCurrentRevision& is_current);
// Removes the hook's stored response for a second. OK also if the hook stores nothing, or the
// second is too old for the bucket.
Status RemoveHookResult(BucketStore* store, const Hook& hook, std::uint64_t epoch,
                        const IsCurrentRevision& is_current);

// Removes the stored responses in `range` to those seconds that a deletion has changed since. The
// hook delivers such a second again, and stores the new response.
Status RemoveOutdatedHookResults(BucketStore* store, const Hook& hook, const EpochRange& range);

// Whether a write failed permanently: it is too large or too old, or its bucket is gone.
bool IsPermanentRefusal(const Status& status);

}  // namespace carillon
