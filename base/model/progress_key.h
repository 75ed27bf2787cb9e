#pragma once

#include <string_view>

#include "base/model/chunk_key.h"

// Recognizes the documents in which views, hooks, consumer groups, and jobs store their progress.
// Their replaced versions are the only removed chunks that a cluster forgets without a ttl. Pure.
// Design: docs/design/0029-merging-progress.md.
namespace carillon {

struct ProgressKind {
  std::string_view bucket;
  std::string_view record_type;  // beside kProgressCheckpointType; empty: none
};
inline constexpr std::string_view kProgressCheckpointType = "checkpoint";
inline constexpr ProgressKind kProgressKinds[] = {{.bucket = "groups", .record_type = "window"},
                                                  {.bucket = "hooks", .record_type = "delivered"},
                                                  {.bucket = "jobs", .record_type = "job"},
                                                  {.bucket = "views", .record_type = ""}};

constexpr bool IsProgressType(std::string_view bucket, std::string_view type) {
  for (const ProgressKind& kind : kProgressKinds) {
    if (kind.bucket != bucket) continue;
    return type == kProgressCheckpointType || (!type.empty() && type == kind.record_type);
  }
  return false;
}

constexpr bool HoldsProgress(std::string_view bucket) {
  return IsProgressType(bucket, kProgressCheckpointType);
}

// Whether `key` names a version of a progress document, or the removal of one. Second 0 holds the
// definitions. The cell tells the cluster's jobs from events in a user's bucket `jobs`.
inline bool IsProgressKey(std::string_view bucket, const ChunkKey& key) {
  return IsProgressType(bucket, key.type) && key.dc == "1" && key.epoch != Epoch(0) &&
         (bucket != "jobs" || key.cell == "jobs");
}

// Whether two keys differ at most in their numbers, which count the versions of a document.
inline bool IsSameDocument(const ChunkKey& a, const ChunkKey& b) {
  return a.epoch == b.epoch && a.dc == b.dc && a.cell == b.cell && a.type == b.type &&
         a.subtype == b.subtype;
}

}  // namespace carillon
