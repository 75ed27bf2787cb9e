#include "base/time/duration_text.h"

#include <algorithm>
#include <charconv>
#include <cmath>

namespace carillon {
namespace {

struct DurationUnit {
  std::string_view symbol;
  std::string_view name;  // as in the names of keys
  std::chrono::microseconds length;
};

// "ms" precedes "m", because the first match counts.
constexpr DurationUnit kDurationUnits[] = {
    {"ms", "ms", std::chrono::milliseconds(1)}, {"s", "seconds", std::chrono::seconds(1)},
    {"m", "minutes", std::chrono::minutes(1)},  {"h", "hours", std::chrono::hours(1)},
    {"d", "days", std::chrono::days(1)},        {"w", "weeks", std::chrono::weeks(1)}};

// Each removes what it returns from the start of `text`.
std::optional<double> TakeCount(std::string_view* text) {
  const std::string_view digits = text->substr(0, text->find_first_not_of("0123456789."));
  const char* const end = digits.data() + digits.size();
  double count = 0;
  const auto [stop, error] = std::from_chars(digits.data(), end, count, std::chars_format::fixed);
  if (error != std::errc() || stop != end) return std::nullopt;
  text->remove_prefix(digits.size());
  return count;
}

std::optional<std::chrono::microseconds> TakeDurationUnit(std::string_view* text) {
  if (text->starts_with(' ')) text->remove_prefix(1);
  for (const DurationUnit& unit : kDurationUnits) {
    if (!text->starts_with(unit.symbol)) continue;
    text->remove_prefix(unit.symbol.size());
    return unit.length;
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::chrono::microseconds> ParseDuration(std::string_view text,
                                                       std::chrono::microseconds plain_unit) {
  double sum = 0;  // exact for whole microseconds, up to 285 years
  for (bool is_first = true; is_first || !text.empty(); is_first = false) {
    if (!is_first && text.starts_with(' ')) text.remove_prefix(1);
    const std::optional<double> count = TakeCount(&text);
    if (!count) return std::nullopt;
    const bool is_plain = is_first && text.empty() && plain_unit.count() > 0;
    const auto unit = is_plain ? plain_unit : TakeDurationUnit(&text);
    if (!unit) return std::nullopt;
    sum += *count * static_cast<double>(unit->count());
  }
  if (sum >= static_cast<double>(kLongestDuration.count())) return kLongestDuration;
  return std::chrono::microseconds(std::llround(sum > 0 ? std::max(sum, 1.0) : 0));
}

StatusOr<std::uint64_t> ParseDurationIn(std::string_view text, std::chrono::microseconds unit) {
  const std::optional<std::chrono::microseconds> duration = ParseDuration(text, unit);
  if (!duration) {
    return InvalidArgument("'{}' is not a duration such as 90s or 1h30m (units ms s m h d w)",
                           text);
  }
  if (*duration == kLongestDuration) return InvalidArgument("'{}' is too long", text);
  if ((*duration % unit).count() == 0) return static_cast<std::uint64_t>(*duration / unit);
  const auto* const named = std::ranges::find(kDurationUnits, unit, &DurationUnit::length);
  return InvalidArgument("'{}' is not a whole number of {}", text,
                         named == std::end(kDurationUnits) ? "units" : named->name);
}

std::optional<std::chrono::microseconds> TimeUnitOfKey(std::string_view name) {
  const std::string_view last_word = name.substr(name.rfind('_') + 1);
  const auto* const unit = std::ranges::find(kDurationUnits, last_word, &DurationUnit::name);
  return unit == std::end(kDurationUnits) ? std::nullopt : std::optional(unit->length);
}

}  // namespace carillon
