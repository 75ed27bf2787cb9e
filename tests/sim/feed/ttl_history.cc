#include "tests/sim/feed/ttl_history.h"

#include <algorithm>
#include <cstddef>

namespace carillon {

std::uint64_t TtlHistory::Shortest(const Period& period) const {
  std::uint64_t shortest = std::numeric_limits<std::uint64_t>::max();
  for (std::size_t i = 0; i < changes_.size() && changes_[i].requested_at <= period.last; ++i) {
    const bool is_replaced = i + 1 < changes_.size() && changes_[i + 1].known_at < period.first;
    if (!is_replaced) shortest = std::min(shortest, changes_[i].ttl);
  }
  return shortest;
}

std::uint64_t TtlHistory::EarliestExpiry(Epoch epoch, const Period& written) const {
  std::uint64_t expiry = epoch.value() + Shortest(written);
  for (std::size_t i = 0; i < changes_.size(); ++i) {
    const Change& change = changes_[i];
    if (change.requested_at < written.first || expiry <= change.known_at) continue;
    if (i > 0 && changes_[i - 1].ttl == change.ttl) continue;  // no change, so no extension
    // A ttl promises nothing for the seconds that begin after it was replaced.
    if (i + 1 < changes_.size() && changes_[i + 1].requested_at < epoch.value()) continue;
    expiry = std::max(expiry, epoch.value() + change.ttl);
  }
  return expiry;
}

}  // namespace carillon
