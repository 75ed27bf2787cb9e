#pragma once

#include <string>
#include <utility>

#include "server/query/counts/count_cache.h"

// The blocks of some hours of a bucket as bytes, for the disk and for other nodes
// (docs/FORMATS.md). Pure.
namespace carillon {

Bytes EncodeCountFile(const std::string& bucket, const CountCache::Hours& hours);
// The bucket, and its hours. DATA_LOSS: the bytes are damaged, or of another version.
StatusOr<std::pair<std::string, CountCache::Hours>> DecodeCountFile(ByteSpan bytes);

}  // namespace carillon
