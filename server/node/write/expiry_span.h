#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/model/expiry.h"

// Times of expiry of stored chunks, in seconds since 1970; 0 means never. Pure.
namespace carillon {

// The earliest and the latest time of expiry among some stored chunks.
struct ExpirySpan {
  std::uint64_t earliest = 0;
  std::uint64_t latest = 0;
};

// The ttl with which a record of `epoch` expires at the Unix time `expire_at`; at least 1 s. An
// `expire_at` of 0 means never, and gives a ttl of 0.
inline std::uint64_t TtlUntil(Epoch epoch, std::uint64_t expire_at) {
  return expire_at == 0 ? 0 : std::max(expire_at, epoch.value() + 1) - epoch.value();
}

// Widens `span` so that it includes `more`. nullopt stands for no chunk.
inline void Widen(const std::optional<ExpirySpan>& more, std::optional<ExpirySpan>* span) {
  if (!more) return;
  const ExpirySpan before = span->value_or(*more);
  *span = {.earliest = EarlierExpiry(before.earliest, more->earliest),
           .latest = LaterExpiry(before.latest, more->latest)};
}

}  // namespace carillon
