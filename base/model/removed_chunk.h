#pragma once

#include <cstdint>
#include <optional>

#include "base/model/chunk_info.h"
#include "base/model/chunk_key.h"
#include "base/status.h"

// What is said of a chunk that was there and was removed.
namespace carillon {

// NOT_FOUND.
Status IsRemoved(const ChunkKey& chunk);
// Whether an answer to a read says so: who had the chunk from a list leaves it out.
bool SaysRemoved(const Status& status);

// ALREADY_EXISTS: what a put or a commit under the number of a removed chunk is refused with.
Status IsNumberOfRemoved(const ChunkKey& chunk);

// Why a put or a commit was refused. A put has the code ALREADY_EXISTS for both conflicts, and a
// commit FAILED_PRECONDITION; the message tells them apart.
enum class KeyConflict : std::uint8_t {
  kNone,
  // The key was removed. If the writer has sent this chunk under the key before, its events were
  // stored and then deleted: the chunk counts as delivered. Another number would bring them back.
  kRemoved,
  kOtherBytes,  // of a put only: the key is another writer's, so use another number
};
KeyConflict KeyConflictOf(const Status& status);

// Takes the chunk that `refusal` reports as removed out of `commit`, so that the rest can be sent
// again. nullopt: the commit was refused for another reason.
std::optional<ChunkInfo> TakeRemovedChunk(const Status& refusal, Commit* commit);

}  // namespace carillon
