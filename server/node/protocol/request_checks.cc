#include "server/node/protocol/request_checks.h"

#include <algorithm>

#include "base/model/epoch_refusal.h"
#include "base/reason.h"
#include "ring/changes/bucket_change.h"
#include "ring/state/bucket_ttl.h"

namespace carillon {

StatusOr<const BucketProperties*> FindBucket(const ClusterState& state, const std::string& bucket) {
  RETURN_IF_ERROR(CheckName("bucket", bucket));
  const BucketProperties* found = state.FindBucket(bucket);
  if (found == nullptr) return NotFound("no bucket '{}'", bucket);
  return found;
}

Status CheckEpoch(Epoch epoch, const BucketProperties& bucket, std::uint64_t now_seconds,
                  std::uint64_t max_future_seconds) {
  if (epoch.value() > now_seconds + max_future_seconds) {
    return EpochIsAhead(epoch, epoch.value() - now_seconds, max_future_seconds);
  }
  if (epoch < EdgesOf({.ttl_seconds = bucket.ttl_seconds}, now_seconds).shown &&
      !IsClosed(bucket)) {
    return OutOfRange("epoch {} is {} s old, the bucket keeps {}", epoch,
                      now_seconds - epoch.value(), FormatTtl(bucket.ttl_seconds));
  }
  return OkStatus();
}

StorePlace PlaceOf(const ClusterState& state, const std::string& bucket, std::string_view key) {
  const KeyHash hash = HashKey(bucket, key);
  return {.partition = PartitionOf(hash, state.partition_bits),
          .ring_position = RingPosition(hash)};
}

Status CheckRoute(const ClusterState& state, const Route& route, PartitionId partition) {
  if (route.version.value() == 0) return OkStatus();
  if (route.version > state.version) {
    return Unavailable(
        "the request was routed with version {} of the cluster state, but this node has only "
        "version {}",
        route.version, state.version);
  }
  if (route.partition == partition) return OkStatus();
  return WithReason(
      FailedPrecondition("stale route: partition {} under cluster state {}, it is {} under {}",
                         route.partition, route.version, partition, state.version),
      ErrorReason::kStaleRing);
}

StatusOr<EpochRange> ReadableRange(EpochRange range, const ClusterState& state,
                                   const std::string& bucket, std::uint64_t now_seconds,
                                   bool with_hidden) {
  ASSIGN_OR_RETURN(const BucketProperties* properties, FindBucket(state, bucket));
  if (range.limit < range.first) {
    return InvalidArgument("range from {} to {} ends before it begins", range.first, range.limit);
  }
  // A closed bucket shows all that it still has, so that it can be removed.
  if (!IsClosed(*properties) && !with_hidden) {
    range.first = std::max(range.first, EdgesOf(state, bucket, now_seconds).shown);
    range.limit = std::max(range.first, range.limit);
  }
  return range;
}

Status Validate(const ChunkFilter& filter) {
  if (!filter.dc.empty()) RETURN_IF_ERROR(CheckName("dc", filter.dc));
  if (!filter.cell.empty()) RETURN_IF_ERROR(CheckName("cell", filter.cell));
  if (!filter.type.empty()) RETURN_IF_ERROR(CheckNameList("type", filter.type));
  return filter.subtype ? CheckSubtype(*filter.subtype) : OkStatus();
}

}  // namespace carillon
