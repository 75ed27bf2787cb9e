#pragma once

#include <set>

#include "feed/jobs/chunk_search.h"

namespace carillon {

struct NodeContext;

// Implements SearchChunks as a query does its work: each chunk is searched by a node that stores
// it, in its column file if that has the chunk, and else in its events. Blocks while the nodes
// compute. Threads: any that may wait, at once.
StatusOr<std::set<Epoch>> FindMatchingSeconds(const NodeContext& node, const ChunkSearch& search);

}  // namespace carillon
