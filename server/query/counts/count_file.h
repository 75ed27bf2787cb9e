#pragma once

#include <string>
#include <utility>

#include "server/query/counts/count_cache.h"

// Serializes the event counts of some hours of a bucket, for the disk and for other nodes
// (docs/FORMATS.md). Pure.
namespace carillon {

Bytes EncodeCountFile(const std::string& bucket, const CountCache::Hours& hours);
// Returns the bucket's name and its event counts by hour. DATA_LOSS: the bytes are damaged, or of
// another version.
StatusOr<std::pair<std::string, CountCache::Hours>> DecodeCountFile(ByteSpan bytes);

}  // namespace carillon
