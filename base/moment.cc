#include "base/moment.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/duration_text.h"
#include "base/event_time.h"

namespace carillon {
namespace {

std::optional<std::int64_t> NumberUs(std::string_view text) {
  if (text.find_first_not_of("0123456789.") != std::string_view::npos) return std::nullopt;
  const std::optional<std::int64_t> seconds = TimeOfNumber(text, TimeUnit::kSeconds);
  const bool in_range =
      seconds.has_value() && *seconds / kSecondUs <= static_cast<std::int64_t>(kMaxEpoch);
  return in_range ? seconds : TimeOfAnyUnit(text);
}

std::optional<std::int64_t> MomentUs(std::string_view text, std::int64_t now) {
  const std::int64_t midnight = now - now % kDayUs;
  if (text == "now") return now;
  for (const auto& [day, begin] :
       {std::pair("today", midnight), {"yesterday", midnight - kDayUs}}) {
    if (!text.starts_with(day)) continue;
    const std::string_view clock = text.substr(std::string_view(day).size());
    if (clock.empty()) return begin;
    const auto time = clock.front() == ' ' ? TimeOfClock(clock.substr(1)) : std::nullopt;
    return time.has_value() ? std::optional(begin + *time) : std::nullopt;
  }
  const bool from_now = text.starts_with("now");
  if (from_now) text.remove_prefix(3);
  const bool ahead = from_now && text.starts_with('+');
  const bool back = text.starts_with('-');
  if (from_now && !ahead && !back) return std::nullopt;
  if (ahead || back) text.remove_prefix(1);
  if (const auto span = ParseDuration(text, {})) return now + (ahead ? *span : -*span).count();
  if (ahead || back) return std::nullopt;
  if (const auto number = NumberUs(text)) return number;
  if (const auto clock = TimeOfClock(text)) return midnight + *clock;
  return TimeOfText(text);
}

}  // namespace

StatusOr<Epoch> ParseMoment(std::string_view field, std::string_view text, Epoch now, Edge edge) {
  const std::uint64_t now_seconds = std::min(now.value(), kMaxEpoch);
  const std::optional<std::int64_t> us =
      MomentUs(text, static_cast<std::int64_t>(now_seconds) * kSecondUs);
  if (!us.has_value()) {
    return InvalidArgument(
        "{} '{}' is not a valid time: use epoch seconds, 2015-04-07T13:57:23Z, 13:57, yesterday, "
        "now, or -5m (units s m h d w)",
        field, text);
  }
  const std::int64_t up = edge == Edge::kLimit ? kSecondUs - 1 : 0;
  const auto seconds =
      static_cast<std::uint64_t>((std::max<std::int64_t>(*us, 0) + up) / kSecondUs);
  return Epoch{std::min(seconds, kMaxEpoch)};
}

}  // namespace carillon
