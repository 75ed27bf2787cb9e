#pragma once

#include <string>
#include <vector>

#include "feed/bucket_store.h"
#include "server/local/chunk_owners.h"
#include "server/node/protocol/input.h"

// Converts the calls of a BucketStore (list, get, put) into the input messages that a Node handles.
// The caller sets their request ids. Pure.
namespace carillon {

class Node;

ListSecondsInput ListInputOf(const std::string& bucket, const EpochRange& range,
                             const ListFilter& filter);
GetChunksInput GetInputOf(const std::string& bucket, const std::vector<ChunkInfo>& chunks);
PutChunkInput PutInputOf(const std::string& bucket, const ChunkKey& key, Bytes value);

// Takes a snapshot of the ring and of the nodes that `node` believes to be up. Cost: O(nodes).
ChunkOwners OwnersSeenBy(const Node& node, Instant now);

}  // namespace carillon
