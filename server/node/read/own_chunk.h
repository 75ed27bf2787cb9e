#pragma once

#include <optional>
#include <string>

#include "ring/state/cluster_state.h"
#include "server/node/protocol/chunk_place.h"

namespace carillon {

// Returns where a chunk is in the local store, if a get on the node `self` would read that store
// first (candidates.h). nullopt: it asks another node first, the key is invalid, or the bucket does
// not exist. Pure.
std::optional<ChunkPlace> FindOwnChunk(const ClusterState& state, const NodeId& self,
                                       const std::string& bucket, const std::string& key);

}  // namespace carillon
