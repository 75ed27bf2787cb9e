#include "base/model/epoch_refusal.h"

#include <chrono>
#include <string_view>

#include "base/model/retry_hint.h"

namespace carillon {
namespace {

constexpr std::string_view kMark = " s in the future";

}  // namespace

Status EpochIsAhead(Epoch epoch, std::uint64_t ahead, std::uint64_t at_most) {
  const std::string text =
      fmt::format("epoch {} is {}{} by the server's clock; at most {} s are allowed", epoch, ahead,
                  kMark, at_most);
  const std::uint64_t beyond = ahead - at_most;
  if (beyond > kMaxClockErrorSeconds) return MakeStatus(StatusCode::kOutOfRange, text);
  return WithRetryHint(MakeStatus(StatusCode::kUnavailable, text), std::chrono::seconds(beyond));
}

bool SaysEpochIsAhead(const Status& status) {
  return !status.ok() && Message(status).find(kMark) != std::string_view::npos;
}

}  // namespace carillon
