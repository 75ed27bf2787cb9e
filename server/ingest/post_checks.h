#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "ring/state/cluster_state.h"
#include "server/ingest/event_cutter.h"

// Whether a bucket takes a request's events. Pure. Threads: any.
namespace carillon {

// The properties of the bucket `name`. An error: it does not exist, is being removed, or is a
// system bucket.
StatusOr<BucketProperties> BucketForPost(const ClusterState& state, const std::string& name);

// OUT_OF_RANGE: `chunks` would never pass a quota of so many bytes a second, because a repeat is
// charged for its stored chunks too. A quota of 0 is none.
Status CheckFitsQuota(const std::vector<ChunkToWrite>& chunks, std::uint64_t quota);

}  // namespace carillon
