#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/ingest/json_document.h"
#include "base/ingest/json_text.h"

namespace carillon {

// How far the clock of a request's sender is off: what it says it sent the request at, against when
// that came. Its events are then as much off as the clock, and TrueTime moves them by that, as
// Segment, PostHog, Amplitude, and Snowplow do with theirs.
//
// Pure; threads: any.
class DeviceClock {
 public:
  // A request may be under way for so long, and be sent again as it was written before.
  static constexpr std::int64_t kToleranceUs = 60'000'000;

  // `sent_us`: nullopt, or no time that a clock shows: the clock is taken to be right.
  DeviceClock(std::optional<std::int64_t> sent_us, std::int64_t received_us,
              std::int64_t tolerance_us = kToleranceUs);

  bool is_off() const { return behind_us_ != 0; }
  // When it happened. The time as it is, if the clock is right; none stays none.
  std::optional<std::int64_t> TrueTime(std::optional<std::int64_t> time_us) const;

 private:
  std::int64_t behind_us_ = 0;  // negative: ahead
};

// "timestamp": `time_us` in text, and what the device wrote there as `original`.
void AddTrueTimestamp(std::int64_t time_us, std::string_view original, JsonValue timestamp,
                      JsonObjectWriter* out);

}  // namespace carillon
