#include "base/model/removed_chunk.h"

#include <algorithm>
#include <utility>

namespace carillon {
namespace {

constexpr std::string_view kRemovedSuffix = " was removed";

constexpr std::string_view kNumber = " was removed: its number is not used again";

}  // namespace

Status IsRemoved(const ChunkKey& chunk) {
  return NotFound("chunk {}{}", ToString(chunk), kRemovedSuffix);
}

bool SaysRemoved(const Status& status) {
  return status.code() == StatusCode::kNotFound && Message(status).ends_with(kRemovedSuffix);
}

Status IsNumberOfRemoved(const ChunkKey& chunk) {
  return AlreadyExists("{}{}", ToString(chunk), kNumber);
}

KeyConflict KeyConflictOf(const Status& status) {
  const bool exists = status.code() == StatusCode::kAlreadyExists;
  if (!exists && status.code() != StatusCode::kFailedPrecondition) return KeyConflict::kNone;
  if (Message(status).find(kNumber) != std::string_view::npos) return KeyConflict::kRemoved;
  return exists ? KeyConflict::kOtherBytes : KeyConflict::kNone;
}

std::optional<ChunkInfo> TakeRemovedChunk(const Status& refusal, Commit* commit) {
  if (KeyConflictOf(refusal) != KeyConflict::kRemoved) return std::nullopt;
  std::string_view text = Message(refusal).substr(0, Message(refusal).find(kNumber));
  text.remove_prefix(text.rfind(' ') + 1);  // without a space, nothing
  const StatusOr<ChunkKey> key = ParseChunkKey(text);
  if (!key.ok()) return std::nullopt;
  const auto found = std::ranges::find(commit->chunks, *key, &ChunkInfo::key);
  if (found == commit->chunks.end()) return std::nullopt;
  ChunkInfo removed = std::move(*found);
  commit->chunks.erase(found);
  return removed;
}

}  // namespace carillon
