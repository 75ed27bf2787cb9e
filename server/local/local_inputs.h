#pragma once

#include <string>
#include <vector>

#include "feed/bucket_store.h"
#include "server/local/chunk_owners.h"
#include "server/node/protocol/input.h"

// The calls of a BucketStore as inputs of a node, without a request id. Pure.
namespace carillon {

class Node;

ListSecondsInput ListInputOf(const std::string& bucket, const EpochRange& range,
                             const ListFilter& filter);
GetChunksInput GetInputOf(const std::string& bucket, const std::vector<ChunkInfo>& chunks);
PutChunkInput PutInputOf(const std::string& bucket, const ChunkKey& key, Bytes value);

// Cost: O(members).
ChunkOwners OwnersSeenBy(const Node& node, Instant now);

}  // namespace carillon
