#include "client/retry.h"

#include "base/model/retry_hint.h"
#include "base/time/backoff.h"

namespace carillon {

bool IsRetryable(const Status& status) {
  const StatusCode code = status.code();
  return code == StatusCode::kUnavailable || code == StatusCode::kResourceExhausted ||
         code == StatusCode::kAborted || code == StatusCode::kDeadlineExceeded;
}

bool IsOneNodesWord(const Status& status) {
  return status.code() == StatusCode::kOutOfRange || status.code() == StatusCode::kNotFound;
}

std::optional<Duration> Backoff::Next(const Status& status, Duration left) {
  const std::optional<Duration> hint = RetryHintOf(status);
  const bool is_busy = hint && status.code() == StatusCode::kResourceExhausted;
  if (!is_busy || attempts_ == 0) ++attempts_;
  if (!IsRetryable(status) || attempts_ >= policy_.max_attempts) return std::nullopt;
  Duration delay =
      BackoffAfter(static_cast<std::uint64_t>(attempts_), policy_.first_delay, policy_.max_delay);
  const Duration half = delay / 2;
  delay = half + Duration(random_.Below(static_cast<std::uint64_t>(half.count()) + 1));
  // A hint is not undercut, and those who got the same one do not all come back at once.
  if (hint && *hint > half) {
    delay = *hint + Duration(random_.Below(static_cast<std::uint64_t>(hint->count() / 2) + 1));
  }
  if (delay >= left) return std::nullopt;
  return delay;
}

}  // namespace carillon
