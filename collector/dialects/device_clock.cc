#include "collector/dialects/device_clock.h"

#include <algorithm>

#include "base/time/event_time.h"

namespace carillon {
namespace {

// The last moment of the year 9999. Sums and differences of times up to it fit.
constexpr std::int64_t kLastUs = std::int64_t{253'402'300'800} * kSecondUs - 1;

bool IsOfAClock(std::int64_t time_us) {
  return time_us >= 0 && time_us <= kLastUs;
}

}  // namespace

DeviceClock::DeviceClock(std::optional<std::int64_t> sent_us, std::int64_t received_us,
                         std::int64_t tolerance_us) {
  if (!sent_us || !IsOfAClock(*sent_us) || !IsOfAClock(received_us)) return;
  const std::int64_t behind = received_us - *sent_us;
  if (behind > tolerance_us || behind < -tolerance_us) behind_us_ = behind;
}

std::optional<std::int64_t> DeviceClock::TrueTime(std::optional<std::int64_t> time_us) const {
  if (!is_off() || !time_us || !IsOfAClock(*time_us)) return time_us;
  return std::clamp<std::int64_t>(*time_us + behind_us_, 0, kLastUs);
}

void AddTrueTimestamp(std::int64_t time_us, std::string_view original, JsonValue timestamp,
                      JsonObjectWriter* out) {
  out->AddText("timestamp", TextOfTime(time_us));
  timestamp.AppendLine(out->Begin(original));
}

}  // namespace carillon
