#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "base/hash.h"
#include "base/ids.h"
#include "base/model/chunk_key.h"
#include "base/model/epoch_set.h"

namespace carillon {

// How the change log names a chunk. Requires: Validate(key).ok().
inline std::uint64_t ChunkKeyHash(const ChunkKey& key) {
  return Hash64(ToString(key));
}

// ChunkKeyHash of chunks, by their second.
using AddedChunks = std::map<Epoch, std::set<std::uint64_t>>;

// What has changed in one bucket since a cursor: the response of ListChanges (feed.proto).
struct BucketChanges {
  std::string cursor = {};  // opaque; for the next request
  // A second may be named several times for one commit, and also for a repair.
  EpochSet changed = {};
  // The chunks that writers added. A chunk is named once by each replica, and may be named a moment
  // before lists have it; then its second is named again.
  AddedChunks added = {};
  // Changes may be missing: the cursor is empty or too old, or a member is new or has restarted.
  bool has_gap = false;
  // Members that did not answer. A later response has their changes.
  std::uint32_t silent_members = 0;
  // The cluster's upgrade is not finished, so these are only the changes of one node.
  bool is_local = false;
};

}  // namespace carillon
