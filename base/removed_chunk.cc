#include "base/removed_chunk.h"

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

bool SaysNumberOfRemoved(const Status& status) {
  return status.code() == StatusCode::kAlreadyExists &&
         Message(status).find(kNumber) != std::string_view::npos;
}

}  // namespace carillon
