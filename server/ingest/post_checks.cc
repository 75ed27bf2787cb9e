#include "server/ingest/post_checks.h"

#include "base/model/system_buckets.h"
#include "ring/changes/bucket_change.h"
#include "server/ingest/ingest_service.h"

namespace carillon {

StatusOr<BucketProperties> BucketForPost(const ClusterState& state, const std::string& name) {
  const BucketProperties* const bucket = state.FindBucket(name);
  if (bucket == nullptr) return NotFound("no bucket '{}'", name);
  RETURN_IF_ERROR(CheckOpen(name, *bucket));
  if (IsSystemBucket(name) && IsSystemBucket(name, *bucket)) {
    return InvalidArgument("'{}' is a system bucket, and takes no events", name);
  }
  return *bucket;
}

Status CheckFitsQuota(const std::vector<ChunkToWrite>& chunks, std::uint64_t quota) {
  constexpr auto kSeconds = static_cast<std::uint64_t>(IngestService::kPatience.count() / 2);
  std::uint64_t bytes = 0;
  // Nothing waits for the debt of the last chunk.
  for (std::size_t i = 0; i + 1 < chunks.size(); ++i) bytes += chunks[i].value.size();
  if (quota == 0 || bytes / kSeconds <= quota) return OkStatus();
  return OutOfRange(
      "the events need more than {} s of the bucket's quota of {} bytes/s: send smaller requests",
      kSeconds, quota);
}

}  // namespace carillon
