#include "server/ingest/blob_crowd.h"

#include <utility>

namespace carillon {

bool BlobCrowd::ShouldWait(std::uint64_t logger, std::size_t body_bytes, Instant now) {
  if (now >= period_end_) {
    previous_ = std::exchange(current_, {});
    if (now >= period_end_ + kPeriod) previous_.clear();
    period_end_ = now + kPeriod;
  }
  const bool is_first = current_.insert(logger).second && !previous_.contains(logger);
  if (!is_first || body_bytes > kMaxBodyBytes) return false;
  const bool follows_another = now < std::exchange(last_at_, now) + kMaxWait;
  return follows_another && previous_.size() >= kMinLoggers;
}

}  // namespace carillon
