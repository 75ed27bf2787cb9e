#pragma once

#include <vector>

#include "base/chunk/basic_bucket_store.h"
#include "feed/hooks/hook.h"

namespace carillon {

// Returns the body of a request to the program of `hook`: the events of `chunks`, or their keys.
// Errors are those of reading and opening a chunk.
StatusOr<Bytes> ReadHookBody(ChunkOpener* opener, const Hook& hook,
                             const std::vector<ChunkInfo>& chunks);

}  // namespace carillon
