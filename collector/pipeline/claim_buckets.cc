#include "collector/pipeline/claim_buckets.h"

#include <chrono>
#include <set>
#include <string>

#include "base/process/log.h"
#include "collector/pipeline/event_claims.h"

namespace carillon {
namespace {

constexpr Duration kTryAgain = std::chrono::seconds(1);

}  // namespace

void ClaimBuckets::Loop() {
  while (const auto missing = thread_.Wait()) {
    for (const std::uint64_t seconds : std::set(missing->begin(), missing->end())) {
      if (!Make(seconds) && !thread_.Pause(kTryAgain)) return;
    }
  }
}

// After a failure the next claim posts the bucket again.
bool ClaimBuckets::Make(std::uint64_t seconds) {
  const std::string name = ClaimsBucket(seconds);
  const Status made = store_->CreateBucket(name, {.ttl_seconds = seconds});
  if (made.code() == StatusCode::kAlreadyExists) return true;
  if (made.ok()) {
    LogInfo("created bucket {} for claims of event ids (deduplication)", name);
  } else {
    LogWarning("cannot create bucket {}: {}", name, ToString(made));
  }
  return made.ok();
}

}  // namespace carillon
