#include "base/model/expired_entries.h"

#include <algorithm>
#include <cstddef>

#include "base/model/bucket.h"
#include "base/model/expiry.h"

namespace carillon {

EpochSet SecondsWithExpiredEntries(std::span<const TtlChange> changes, std::uint64_t now_seconds) {
  EpochSet seconds;
  for (std::size_t i = 0; i < changes.size(); ++i) {
    // A history of level 5 lacks the ttl before its first raise, which was shorter.
    const bool is_known = i > 0;
    const std::uint64_t before = changes[is_known ? i - 1 : i].ttl_seconds;
    const std::uint64_t at = changes[i].at;
    if (at == 0 || (is_known && !IsLongerTtl(changes[i].ttl_seconds, before))) continue;
    // A segment takes records for an hour, whose ttls differ by up to a factor of two.
    const std::uint64_t lingers = (2 * (before == 0 ? kMaxTtlSeconds : before)) + (2 * 3600ULL);
    if (now_seconds > at + lingers) continue;
    const std::uint64_t limit = at - std::min(at, is_known ? before : 0);
    seconds.Add(EpochsFrom(limit - std::min(limit, lingers), limit + 1));
  }
  return seconds;
}

}  // namespace carillon
