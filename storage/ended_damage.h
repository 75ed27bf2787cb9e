#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string_view>
#include <utility>

#include "storage/index.h"

namespace carillon {

// How the reason of a QuarantineEntry begins when nothing in its range is needed any more: each
// record was written again, was deleted, or has expired, or an admin has accepted its loss. The
// entry stays until its segment is removed, so that the same bytes are not reported as new damage.
inline constexpr std::string_view kEnded = "ended: ";

// The ranges of such entries: by segment and offset, the limit.
using EndedDamage = std::map<std::pair<SegmentId, std::uint64_t>, std::uint64_t>;

// Whether all of [offset, limit) lies in ranges of `ended`.
inline bool HasEnded(const EndedDamage& ended, SegmentId segment, std::uint64_t offset,
                     std::uint64_t limit) {
  for (auto range = ended.lower_bound({segment, 0});
       range != ended.end() && range->first <= std::pair(segment, offset); ++range) {
    offset = std::max(offset, range->second);
    if (offset >= limit) return true;
  }
  return false;
}

}  // namespace carillon
