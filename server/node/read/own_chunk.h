#pragma once

#include <optional>
#include <string>

#include "ring/state/cluster_state.h"
#include "server/node/protocol/chunk_place.h"

namespace carillon {

// The place of a chunk for which the node `self` serves reads. A get at that node looks in the
// node's own store first (candidates.h). nullopt: it asks another node first, the key is invalid,
// or the bucket does not exist. Pure.
std::optional<ChunkPlace> FindOwnChunk(const ClusterState& state, const NodeId& self,
                                       const std::string& bucket, const std::string& key);

}  // namespace carillon
