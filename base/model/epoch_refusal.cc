#include "base/model/epoch_refusal.h"

#include <chrono>
#include <string>

#include "base/model/retry_hint.h"
#include "base/reason.h"

namespace carillon {

Status EpochIsAhead(Epoch epoch, std::uint64_t ahead, std::uint64_t at_most) {
  const std::uint64_t beyond = ahead - at_most;
  const bool is_far = beyond > kMaxClockErrorSeconds;
  const std::string text =
      fmt::format("epoch {} is {} s in the future by the server's clock; at most {} s are allowed",
                  epoch, ahead, at_most);
  const Status refusal =
      WithReason(MakeStatus(is_far ? StatusCode::kOutOfRange : StatusCode::kUnavailable, text),
                 ErrorReason::kEpochAhead);
  return is_far ? refusal : WithRetryHint(refusal, std::chrono::seconds(beyond));
}

bool SaysEpochIsAhead(const Status& status) {
  return HasReason(status, ErrorReason::kEpochAhead);
}

}  // namespace carillon
