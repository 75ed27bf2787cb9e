#pragma once

#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/model/chunk_key.h"

namespace carillon {

// Returns the parts of a chunk's key ("second", "dc", "cell", "type", "subtype") that an export
// without keys would lose. A part is lost if some event of the chunk has its value in no field, at
// the top level or one level below. An empty subtype and the default dc and cell need no field.
//
// It looks at the first kEventsToSample of `events` and at the last one. Pure.
inline constexpr int kEventsToSample = 16;
std::vector<std::string> PartsOnlyInKey(const ChunkKey& key, ByteSpan events);

}  // namespace carillon
