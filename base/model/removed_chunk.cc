#include "base/model/removed_chunk.h"

#include <algorithm>
#include <utility>

#include "base/reason.h"

namespace carillon {

Status IsRemoved(const ChunkKey& chunk) {
  return WithReason(NotFound("chunk {} was removed", ToString(chunk)), ErrorReason::kChunkRemoved);
}

bool SaysRemoved(const Status& status) {
  return HasReason(status, ErrorReason::kChunkRemoved) ||
         HasReason(status, ErrorReason::kChunkExpired);
}

Status IsNumberOfRemoved(const ChunkKey& chunk) {
  const std::string key = ToString(chunk);
  return WithFacts(AlreadyExists("{} was removed: its number is not used again", key),
                   {.reason = ErrorReason::kNumberRemoved, .subject = key});
}

Status CommitNamesRemoved(const ChunkKey& chunk) {
  const Status cause = IsNumberOfRemoved(chunk);
  return Restate(cause, StatusCode::kFailedPrecondition, fmt::format("chunk {}", Message(cause)));
}

KeyConflict KeyConflictOf(const Status& status) {
  if (HasReason(status, ErrorReason::kNumberRemoved)) return KeyConflict::kRemoved;
  return status.code() == StatusCode::kAlreadyExists ? KeyConflict::kOtherBytes
                                                     : KeyConflict::kNone;
}

std::optional<ChunkInfo> TakeRemovedChunk(const Status& refusal, Commit* commit) {
  if (KeyConflictOf(refusal) != KeyConflict::kRemoved) return std::nullopt;
  const StatusOr<ChunkKey> key = ParseChunkKey(FactsOf(refusal).subject);
  if (!key.ok()) return std::nullopt;
  const auto found = std::ranges::find(commit->chunks, *key, &ChunkInfo::key);
  if (found == commit->chunks.end()) return std::nullopt;
  ChunkInfo removed = std::move(*found);
  commit->chunks.erase(found);
  return removed;
}

}  // namespace carillon
