#pragma once

#include <vector>

#include "base/bytes.h"
#include "base/model/chunk_info.h"

namespace carillon {

// What takes the place of a lost chunk that cannot return with the bytes of its manifest entry. As
// after a deletion (base/chunk/chunk_rewrite.h), the events get the next key of the chunk's chain,
// so a later restore or load recognizes them. Pure.
struct Replacement {
  ChunkInfo chunk;
  Bytes value;                   // without a dictionary; empty: no event is left, so put nothing
  std::vector<ChunkInfo> lines;  // to commit together, once `value` is stored
};

// `lost` needs its key, events, and raw_bytes. `events`: the lines that are to be stored.
Replacement ReplacementOf(const ChunkInfo& lost, ByteSpan events);

}  // namespace carillon
