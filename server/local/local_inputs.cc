#include "server/local/local_inputs.h"

#include <utility>

#include "base/checksum.h"
#include "server/node/node.h"
#include "server/node/node_view.h"

namespace carillon {

ListSecondsInput ListInputOf(const std::string& bucket, const EpochRange& range,
                             const ListFilter& filter) {
  return {.request = {},
          .bucket = bucket,
          .range = range,
          .filter = {.dc = filter.dc,
                     .cell = filter.cell,
                     .type = filter.type,
                     .subtype = filter.subtype},
          .max_chunks = filter.max_chunks,
          .allow_partial = filter.allow_partial,
          .handles_partial = true,
          .with_hidden = filter.with_hidden,
          .lost = filter.lost,
          .wait_seconds = filter.wait_seconds};
}

GetChunksInput GetInputOf(const std::string& bucket, const std::vector<ChunkInfo>& chunks) {
  GetChunksInput input{.request = {}, .bucket = bucket, .keys = {}};
  for (const ChunkInfo& chunk : chunks) {
    input.keys.push_back(ToString(chunk.key));
    if (chunk.value_bytes > 0) input.listed_crcs.push_back(chunk.value_crc);
  }
  return input;
}

PutChunkInput PutInputOf(const std::string& bucket, const ChunkKey& key, Bytes value) {
  PutChunkInput input;
  input.bucket = bucket;
  input.key = ToString(key);
  input.value_crc = Crc32c(value);
  input.computed_crc = input.value_crc;
  input.value = Rope(std::move(value));
  return input;
}

ChunkOwners OwnersSeenBy(const Node& node, Instant now) {
  ClusterView view = ViewOf(node, now, 0);
  // The other nodes have taken over, and two owners of a follower would abort each other.
  const auto self = view.state->IndexOf(node.self());
  if (self && node.inbound().is_unreachable()) view.health[*self].health = Health::kDegraded;
  return {view, node.self()};
}

}  // namespace carillon
