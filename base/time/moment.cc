#include "base/time/moment.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/time/duration_text.h"
#include "base/time/event_time.h"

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

bool IsDateWithoutDashes(std::string_view text) {
  if (text.size() != 8 && text.size() != 12 && text.size() != 14) return false;
  if (text.find_first_not_of("0123456789") != std::string_view::npos) return false;
  const auto is_between = [&](std::size_t at, std::string_view least, std::string_view most) {
    if (at >= text.size()) return true;
    return text.substr(at, most.size()) >= least && text.substr(at, most.size()) <= most;
  };
  return is_between(0, "1970", "2099") && is_between(4, "01", "12") && is_between(6, "01", "31") &&
         is_between(8, "00", "23") && is_between(10, "00", "59") && is_between(12, "00", "59");
}

Status AmbiguousTime(std::string_view field, std::string_view text) {
  return InvalidArgument(
      "{} '{}' is ambiguous: it looks like a date, but digits count seconds since 1970. Write a "
      "date as 2015-04-07 or 2015-04-07T13:57:23Z",
      field, text);
}

StatusOr<Epoch> ParseMoment(std::string_view field, std::string_view text, Epoch now, Edge edge) {
  if (IsDateWithoutDashes(text)) return AmbiguousTime(field, text);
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
