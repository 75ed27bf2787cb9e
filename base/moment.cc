#include "base/moment.h"

#include <algorithm>
#include <charconv>
#include <limits>
#include <optional>
#include <utility>

#include "base/event_time.h"

namespace carillon {
namespace {

// Far more than lies between 1970 and any epoch, and room to add to it.
constexpr std::int64_t kLongestSpanUs = std::numeric_limits<std::int64_t>::max() / 4;

std::optional<std::int64_t> UnitUs(char unit) {
  switch (unit) {
    case 's':
      return kSecondUs;
    case 'm':
      return 60 * kSecondUs;
    case 'h':
      return 3600 * kSecondUs;
    case 'd':
      return kDayUs;
    case 'w':
      return 7 * kDayUs;
    default:
      return std::nullopt;
  }
}

// "5m", "1h30m".
std::optional<std::int64_t> SpanUs(std::string_view text) {
  if (text.empty()) return std::nullopt;
  std::int64_t span = 0;
  while (!text.empty()) {
    std::uint64_t count = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), count);
    text.remove_prefix(static_cast<std::size_t>(end - text.data()));
    if (error != std::errc() || text.empty()) return std::nullopt;
    const std::optional<std::int64_t> unit = UnitUs(text.front());
    if (!unit.has_value()) return std::nullopt;
    text.remove_prefix(1);
    const auto most = static_cast<std::uint64_t>(kLongestSpanUs / *unit);
    span += static_cast<std::int64_t>(std::min(count, most)) * *unit;
    span = std::min(span, kLongestSpanUs);
  }
  return span;
}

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
  if (const auto span = SpanUs(text)) return ahead ? now + *span : now - *span;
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
