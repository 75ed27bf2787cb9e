#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "base/ids.h"
#include "base/model/bucket.h"
#include "base/model/bucket_edges.h"

namespace carillon {

// The warning for a range that reaches further back than the bucket `name` keeps events; otherwise
// empty. `epoch >= 0` and `epoch > 0` mean all that is kept, and get none. Pure.
inline std::string ExpiredRangeWarning(std::string_view name, const BucketProperties& bucket,
                                       const EpochRange& range, std::uint64_t now_seconds) {
  // The margin avoids a warning for a client that asks for exactly the ttl: its clock may differ
  // from ours, and it may round the start down.
  const std::uint64_t margin = (bucket.ttl_seconds / 1000) + 2;
  const Epoch shown = EdgesOf({.ttl_seconds = bucket.ttl_seconds}, now_seconds).shown;
  if (range.first.value() <= 1 || range.first >= range.limit ||
      range.first.value() + margin >= shown.value()) {
    return "";
  }
  return fmt::format("the range begins before the ttl of {}, which keeps only the last {}", name,
                     FormatTtl(bucket.ttl_seconds));
}

}  // namespace carillon
