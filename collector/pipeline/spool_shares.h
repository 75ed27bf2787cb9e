#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/time/clock.h"

namespace carillon {

// An amount of the two things that limit a spool.
struct SpoolUse {
  std::uint64_t bytes = 0;
  std::uint64_t chunks = 0;
};

struct RefusedTenant {
  std::string name;
  SpoolUse held;  // at its last refusal
};

// Keeps the last quarter of a shared spool for the tenants that have little in it. There, a tenant
// is refused if it holds more than half of what is free. So each tenant whose events pile up leaves
// room for the next one.
//
// Threads: any, at once. Memory: an entry for each tenant that was refused within kReported.
class SpoolShares {
 public:
  static constexpr Duration kReported = std::chrono::seconds(30);

  explicit SpoolShares(SpoolUse limit) : limit_(limit) {}

  // Admit refuses no tenant unless this is true.
  bool IsNearlyFull(const SpoolUse& used) const;
  // `held`: the tenant's undelivered part of `used`. RESOURCE_EXHAUSTED: that part is too large.
  Status Admit(std::string_view tenant, const SpoolUse& held, const SpoolUse& used, Instant now);
  // The tenants that were refused within kReported, those with the most bytes first.
  std::vector<RefusedTenant> Refused(Instant now) const;

 private:
  struct Refusal {
    SpoolUse held;
    Instant at;
  };

  const SpoolUse limit_;
  mutable std::mutex mutex_;
  std::map<std::string, Refusal, std::less<>> refusals_;  // by tenant
};

}  // namespace carillon
