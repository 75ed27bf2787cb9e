#include "server/shell/read_kinds.h"

#include <algorithm>

#include "base/model/system_buckets.h"

namespace carillon {

WorkKind KindOfGet(std::string_view bucket, Epoch epoch, std::uint64_t now) {
  constexpr std::uint64_t kRecentSeconds = 60;
  const bool is_live = epoch.value() + kRecentSeconds >= now || IsSystemBucket(bucket);
  return is_live ? WorkKind::kReads : WorkKind::kHistory;
}

WorkKind KindOfList(std::string_view bucket, const EpochRange& range, std::uint64_t now) {
  constexpr std::uint64_t kShortSeconds = 10;
  const std::uint64_t seconds = IsBulk(KindOfGet(bucket, range.first, now)) ? 1 : kShortSeconds;
  const bool is_short = std::min(range.limit.value(), now) <= range.first.value() + seconds;
  return is_short || IsSystemBucket(bucket) ? WorkKind::kReads : WorkKind::kLists;
}

}  // namespace carillon
