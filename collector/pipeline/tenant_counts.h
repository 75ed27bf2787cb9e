#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <string_view>

#include "base/status.h"
#include "collector/pipeline/pipeline.h"

namespace carillon {

// What each tenant has had taken, and how much of it waits in memory for the disk or the packer.
//
// Threads: any, at once. Memory: kMaxTenantStats names, and those that have something waiting.
class TenantCounts {
 public:
  // Takes memory for a request. All tenants may have `max_bytes` together, and each has half, so
  // that one does not take it all. While nothing waits, a request of any size fits.
  // RESOURCE_EXHAUSTED: too much waits; counted as refused.
  Status Reserve(std::string_view tenant, std::uint64_t bytes, std::uint64_t max_bytes);
  void Release(std::string_view tenant, std::uint64_t bytes);
  std::uint64_t WaitingOf(std::string_view tenant) const;
  // Returns when at most `bytes` of the tenant wait, or after `timeout`.
  void AwaitAtMost(std::string_view tenant, std::uint64_t bytes, Duration timeout);

  void CountAccepted(std::string_view tenant, std::uint64_t events, std::uint64_t json_bytes);
  void CountRefused(std::string_view tenant);

  // Fills accepted, tenants, and waiting_bytes.
  void AddTo(PipelineStats* stats) const;

 private:
  TenantIntake* Find(std::string_view tenant);

  mutable std::mutex mutex_;
  std::condition_variable released_;
  std::map<std::string, TenantIntake, std::less<>> tenants_;
  TenantIntake all_;
  std::map<std::string, std::uint64_t, std::less<>> waiting_;  // none is 0
  std::uint64_t waiting_bytes_ = 0;
};

}  // namespace carillon
