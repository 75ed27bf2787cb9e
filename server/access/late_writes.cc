#include "server/access/late_writes.h"

#include <algorithm>
#include <utility>

namespace carillon {

void LateWrites::Add(const std::string& bucket, const Write& write, Instant now, WallTime wall) {
  if (now > last_end_) busy_ += std::min(write.took, now - std::exchange(last_end_, now));
  if (now - swept_at_ >= kMaxPause) {
    std::erase_if(buckets_, [now](const auto& one) { return one.second.HasPaused(now); });
    swept_at_ = now;
  }
  // A second that has not begun says nothing about the others.
  if (write.second.value() > WallSeconds(wall)) return;
  const auto found = buckets_.find(bucket);
  const Duration age = wall - WallTime(std::chrono::seconds(write.second.value()));
  const bool is_watched = found != buckets_.end() && !found->second.HasPaused(now);
  if (is_watched && write.second <= found->second.newest) return;
  if (age > kCurrent) {
    if (is_watched) Advance(&found->second, write.second, now);
  } else if (found != buckets_.end() || buckets_.size() < kMaxBuckets) {
    buckets_[bucket] = {.newest = write.second, .newest_began = now - age, .advanced_at = now};
  }
}

void LateWrites::Advance(Bucket* bucket, Epoch second, Instant now) const {
  bucket->newest_began += std::chrono::seconds(second.value() - bucket->newest.value());
  bucket->newest = second;
  bucket->advanced_at = now;
  if (now - bucket->newest_began < kFarBehind) {
    bucket->period_began.reset();
    bucket->is_overloaded = false;
    return;
  }
  if (bucket->period_began) {
    const Duration period = now - *bucket->period_began;
    if (period < kPeriod) return;
    bucket->is_overloaded = 2 * (busy_ - bucket->busy_before) >= period;
  }
  bucket->period_began = now;
  bucket->busy_before = busy_;
}

std::optional<LateWrites::Backlog> LateWrites::Longest(Instant now) const {
  std::optional<Backlog> longest;
  for (const auto& [name, bucket] : buckets_) {
    if (!bucket.is_overloaded || bucket.HasPaused(now)) continue;
    const Duration behind = bucket.advanced_at - bucket.newest_began;
    if (!longest || behind > longest->behind) longest = Backlog{.bucket = name, .behind = behind};
  }
  return longest;
}

}  // namespace carillon
