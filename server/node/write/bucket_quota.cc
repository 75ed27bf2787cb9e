#include "server/node/write/bucket_quota.h"

#include <algorithm>

#include "base/model/retry_hint.h"
#include "base/reason.h"

namespace carillon {

Status BucketQuota::Take(const std::string& name, const BucketProperties& bucket,
                         std::uint64_t bytes, Instant now) {
  const std::uint64_t quota = bucket.quota_bytes_per_second;
  if (quota == 0) return OkStatus();
  const auto [it, fresh] = allowances_.try_emplace(name, Allowance{.since = now, .bytes = quota});
  Allowance& allowance = it->second;
  const auto passed_us = static_cast<std::uint64_t>(std::clamp<std::int64_t>(
      std::chrono::duration_cast<std::chrono::microseconds>(now - allowance.since).count(), 0,
      1'000'000));
  const std::uint64_t earned =
      quota / 1'000'000 * passed_us + quota % 1'000'000 * passed_us / 1'000'000;
  const std::uint64_t have = std::min(quota, allowance.bytes + earned);
  const std::uint64_t want = std::min(bytes, quota);
  if (have < want) {
    allowance.refused_at = now;
    allowance.refused_under = quota;
    return WithRetryHint(
        WithReason(ResourceExhausted("bucket {} is over its quota of {} bytes/s", name, quota),
                   ErrorReason::kOverQuota),
        std::chrono::milliseconds((want - have) * 1000 / quota + 1));
  }
  allowance.since = now;
  allowance.bytes = have - want;
  return OkStatus();
}

std::vector<std::string> BucketQuota::RefusedLately(
    const std::map<std::string, BucketProperties>& buckets, Instant now) const {
  std::vector<std::string> refused;
  for (const auto& [name, allowance] : allowances_) {
    if (allowance.refused_under == 0 || now - allowance.refused_at >= kRefusalShown) continue;
    const auto bucket = buckets.find(name);
    const bool applies =
        bucket != buckets.end() && bucket->second.quota_bytes_per_second == allowance.refused_under;
    if (applies) refused.push_back(name);
  }
  return refused;
}

}  // namespace carillon
