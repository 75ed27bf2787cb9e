#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "base/model/bucket_edges.h"
#include "base/time/event_time.h"

namespace carillon {

// The warning for a range that begins before the bucket's edge of early removal; otherwise empty.
// Pure.
inline std::string EarlyRemovalWarning(std::string_view bucket, const BucketEdges& edges,
                                       const EpochRange& range) {
  if (!edges.WasRemovedEarly(range)) return "";
  return fmt::format(
      "events of {} before {} may be missing: they were removed early to free disk space "
      "(watermark_free_percent)",
      bucket, TextOfTime(static_cast<std::int64_t>(edges.removed_before.value()) * 1'000'000));
}

}  // namespace carillon
