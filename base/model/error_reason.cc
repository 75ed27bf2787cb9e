#include "base/model/error_reason.h"

#include "base/model/removed_chunk.h"

namespace carillon {

std::string_view ErrorReasonOf(const Status& status) {
  if (KeyConflictOf(status) == KeyConflict::kRemoved) return "CHUNK_REMOVED";
  if (status.code() != StatusCode::kFailedPrecondition) return {};
  const std::string_view message = Message(status);
  if (message.starts_with(kStaleRouteMark)) return "STALE_RING";
  if (message.find(kNotStoredMark) != std::string_view::npos) return "CHUNK_NOT_STORED";
  if (message.find(kOtherBytesMark) != std::string_view::npos) return "CHUNK_DIFFERS";
  return {};
}

}  // namespace carillon
