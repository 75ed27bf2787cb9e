#include "server/access/failed_logins.h"

#include <algorithm>

namespace carillon {

Duration FailedLogins::WaitOf(const std::string& who, Instant now) const {
  const auto found = paid_up_.find(who);
  if (found == paid_up_.end()) return Duration::zero();
  return std::max(Duration::zero(), found->second - now - (kBurst - 1) * kEvery);
}

void FailedLogins::Count(const std::string& who, Instant now) {
  if (paid_up_.size() >= kMaxKnown) {
    std::erase_if(paid_up_, [now](const auto& one) { return one.second <= now; });
  }
  // So many at once are an attack from many places: all of them begin anew.
  if (paid_up_.size() >= kMaxKnown) paid_up_.clear();
  Instant& paid_up = paid_up_[who];
  paid_up = std::max(paid_up, now) + kEvery;
}

}  // namespace carillon
