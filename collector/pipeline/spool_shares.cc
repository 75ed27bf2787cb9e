#include "collector/pipeline/spool_shares.h"

#include <algorithm>

#include "base/reason.h"

namespace carillon {
namespace {

bool IsInLastQuarter(std::uint64_t used, std::uint64_t limit) {
  return used > limit - limit / 4;
}

bool ExceedsShare(std::uint64_t held, std::uint64_t used, std::uint64_t limit) {
  return IsInLastQuarter(used, limit) && held > (limit - std::min(limit, used)) / 2;
}

}  // namespace

bool SpoolShares::IsNearlyFull(const SpoolUse& used) const {
  return IsInLastQuarter(used.bytes, limit_.bytes) || IsInLastQuarter(used.chunks, limit_.chunks);
}

Status SpoolShares::Admit(std::string_view tenant, const SpoolUse& held, const SpoolUse& used,
                          Instant now) {
  if (!ExceedsShare(held.bytes, used.bytes, limit_.bytes) &&
      !ExceedsShare(held.chunks, used.chunks, limit_.chunks)) {
    return OkStatus();
  }
  const std::lock_guard lock(mutex_);
  if (refusals_.insert_or_assign(std::string(tenant), Refusal{held, now}).second) {
    std::erase_if(refusals_, [now](const auto& one) { return now - one.second.at > kReported; });
  }
  // The reason says that the collector itself works (FailureWatch).
  return WithReason(
      ResourceExhausted("the spool is full for tenant {}: {} bytes and {} chunks of it wait",
                        tenant, held.bytes, held.chunks),
      ErrorReason::kOverQuota);
}

std::vector<RefusedTenant> SpoolShares::Refused(Instant now) const {
  std::vector<RefusedTenant> tenants;
  const std::lock_guard lock(mutex_);
  for (const auto& [name, refusal] : refusals_) {
    if (now - refusal.at <= kReported) tenants.push_back({.name = name, .held = refusal.held});
  }
  std::ranges::stable_sort(tenants, std::greater(),
                           [](const RefusedTenant& tenant) { return tenant.held.bytes; });
  return tenants;
}

}  // namespace carillon
