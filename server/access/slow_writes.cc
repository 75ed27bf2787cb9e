#include "server/access/slow_writes.h"

#include <algorithm>

namespace carillon {

bool StoresEvents(std::string_view call) {
  return call == "PutChunk" || call == "PutChunks" || call == "CommitSecond" ||
         call == "put_chunk" || call == "commit" || call == "post_events" || call == "PutSecond" ||
         call == "put_second";
}

bool SlowWrites::HasSpell(Instant now) const {
  const bool has_recovered = now >= window_ends_at_ && fast_ > 3 * slow_;
  return now < ends_at_ && !has_recovered;
}

void SlowWrites::Advance(Instant now) {
  if (now < window_ends_at_) return;
  if (!HasSpell(now)) ends_at_ = now;
  window_ends_at_ = now + kWindow;
  fast_ = 0;
  slow_ = 0;
}

void SlowWrites::AddFast(Instant now) {
  Advance(now);
  ++fast_;
}

bool SlowWrites::AddSlow(Duration took, Instant now) {
  Advance(now);
  const Instant began = now - took;
  if (!HasSpell(now)) first_slow_ = last_slow_ = began;
  first_slow_ = std::min(first_slow_, began);
  last_slow_ = std::max(last_slow_, began);
  // A writer's next request may take longer than this one.
  ends_at_ = now + 2 * kWindow + std::min(2 * took, kLasting);
  return ++slow_ == 1;
}

std::optional<Duration> SlowWrites::LastingFor(Instant now) const {
  if (!HasSpell(now) || last_slow_ - first_slow_ < kLasting) return std::nullopt;
  return last_slow_ - first_slow_;
}

}  // namespace carillon
