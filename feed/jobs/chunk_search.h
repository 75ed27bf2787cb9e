#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/model/chunk_info.h"
#include "base/status.h"
#include "base/time/clock.h"

namespace carillon {

// Asks which of some listed chunks have an event that meets a condition. Plain data.
struct ChunkSearch {
  std::string bucket;
  std::string condition;          // in SQL, as EventFilter takes it
  WallTime now = {};              // what `now()` means in it
  std::vector<ChunkInfo> chunks;  // by epoch
};

// Returns the seconds of the chunks that have such an event. It succeeds only if it has examined
// every chunk. After an error, the caller must read the chunks itself.
using SearchChunks = std::function<StatusOr<std::set<Epoch>>(const ChunkSearch&)>;

}  // namespace carillon
