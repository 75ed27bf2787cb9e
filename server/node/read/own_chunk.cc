#include "server/node/read/own_chunk.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "server/node/protocol/candidates.h"
#include "server/node/protocol/request_checks.h"

namespace carillon {

std::optional<ChunkPlace> FindOwnChunk(const ClusterState& state, const NodeId& self,
                                       const std::string& bucket, const std::string& key) {
  auto parsed = ParseChunkKey(key);
  const std::optional<MemberIndex> member = state.IndexOf(self);
  if (!parsed.ok() || !member || state.FindBucket(bucket) == nullptr) return std::nullopt;
  const PartitionId partition = PlaceOf(state, bucket, key).partition;
  const std::vector<MemberIndex> serving =
      ReadHomesOf(state.placement[partition.value()], RulesOf(state, bucket).MostHomes());
  if (std::ranges::find(serving, *member) == serving.end()) return std::nullopt;
  return ChunkPlace{.partition = partition, .key = *std::move(parsed)};
}

}  // namespace carillon
