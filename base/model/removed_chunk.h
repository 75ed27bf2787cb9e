#pragma once

#include <cstdint>
#include <optional>

#include "base/model/chunk_info.h"
#include "base/model/chunk_key.h"
#include "base/status.h"

// The errors for a chunk that was stored and then removed.
namespace carillon {

// The NOT_FOUND error for a read of a removed chunk.
Status IsRemoved(const ChunkKey& chunk);
// Whether a read failed because the chunk was removed. A reader that has listed the chunk skips it.
bool SaysRemoved(const Status& status);

// The errors for a put (ALREADY_EXISTS) and for a commit (FAILED_PRECONDITION) that use the number
// of a removed chunk.
Status IsNumberOfRemoved(const ChunkKey& chunk);
Status CommitNamesRemoved(const ChunkKey& chunk);

// Why the key of a put or a commit was refused: its chunk was removed, or it holds other bytes. The
// code is ALREADY_EXISTS for a put and FAILED_PRECONDITION for a commit, so only the reason tells
// the causes apart.
enum class KeyConflict : std::uint8_t {
  kNone,
  // The chunk with this key was removed. If the writer has sent this chunk under the key before,
  // its events were stored and then deleted, so the chunk counts as delivered. Sending it again
  // under another chunk number would bring the deleted events back.
  kRemoved,
  kOtherBytes,  // of a put only: the key is another writer's, so use another number
};
KeyConflict KeyConflictOf(const Status& status);

// Takes the chunk that `refusal` reports as removed out of `commit`, so that the rest can be sent
// again. nullopt: the commit was refused for another reason.
std::optional<ChunkInfo> TakeRemovedChunk(const Status& refusal, Commit* commit);

}  // namespace carillon
