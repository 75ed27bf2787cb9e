#include "collector/pipeline/seal_bounds.h"

#include <algorithm>

#include "base/time/clock.h"

namespace carillon {

void SealBounds::HandlePacked(std::uint64_t number) {
  const auto kept = kept_.find(number);
  if (kept == kept_.end()) return;
  on_the_way_.erase(kept->second);
  kept_.erase(kept);
}

Epoch SealBounds::Advance(std::int64_t written_ms, std::optional<Epoch> waiting) {
  const std::int64_t until =
      on_the_way_.empty() ? written_ms : std::min(written_ms, *on_the_way_.begin());
  // The last second whose lateness had passed before that.
  const std::int64_t passed_ms = until - lateness_ms_ - 1;
  if (passed_ms < 2000) return sealed_;
  Epoch sealed(static_cast<std::uint64_t>(passed_ms / 1000 - 1));
  if (IsFromFuture(sealed_.value(), sealed.value())) {
    sealed_ = Epoch(0);  // `waiting` does not cover the seconds before the old seal
    return sealed_;
  }
  if (waiting && *waiting <= sealed) sealed = Epoch(waiting->value() - 1);
  sealed_ = std::max(sealed_, sealed);
  return sealed_;
}

}  // namespace carillon
