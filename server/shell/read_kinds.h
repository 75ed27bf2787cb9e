#pragma once

#include <cstdint>
#include <string_view>

#include "base/ids.h"
#include "base/process/work.h"

// Decides which reads are live and which are bulk. `now` is in seconds since 1970. Pure.
namespace carillon {

// Chunks of the last minute are live, and so are the definitions, dictionaries, and progress that
// live work needs.
WorkKind KindOfGet(std::string_view bucket, Epoch epoch, std::uint64_t now);

// Lists of up to ten recent seconds are live. So are those of any single second, which are cheap,
// and those of the system's own buckets.
WorkKind KindOfList(std::string_view bucket, const EpochRange& range, std::uint64_t now);

}  // namespace carillon
