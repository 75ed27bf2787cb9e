#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"

// Applies an increase of a bucket's ttl to the records that are already stored. Times are seconds
// since 1970. A ttl or a time of expiry of 0 means forever. Pure. Design:
// docs/design/0028-changing-a-ttl.md.
namespace carillon {

struct TtlChange {
  std::uint64_t at = 0;
  std::uint64_t ttl_seconds = 0;  // from then on
  friend bool operator==(const TtlChange&, const TtlChange&) = default;
};

// The ttl history of each bucket, oldest first: the first increase of its ttl, and every change
// since. A bucket whose ttl was never increased has no entry.
using TtlChanges = std::map<std::string, std::vector<TtlChange>, std::less<>>;

// The most ttl changes that TtlChanges keeps for one bucket. A further change drops the oldest.
inline constexpr std::size_t kMaxTtlChanges = 64;
// After a bucket's ttl is changed, its previous ttl, if that is in TtlChanges, still keeps stored
// records from expiring for up to this long. So an admin who shortens the ttl by mistake has a day
// to restore it without losing events.
inline constexpr std::uint64_t kTtlUndoSeconds = 86'400;

// Appends `change` to the history of `bucket`, whose ttl was `before_seconds`. Does nothing if the
// ttl is unchanged, or if it is shortened and the bucket has no history.
void AddTtlChange(const std::string& bucket, std::uint64_t before_seconds, TtlChange change,
                  TtlChanges* changes);

// Returns the expiry time of a record of `epoch` that was written with the expiry `expire_at`,
// after the bucket's ttl changes are applied. The result is never earlier than `expire_at`. A
// record that had expired before a change stays expired.
std::uint64_t ExtendedExpiry(const TtlChanges& changes, std::string_view bucket, Epoch epoch,
                             std::uint64_t expire_at);

}  // namespace carillon
