#include "tools/carillon/input/time_argument.h"

#include <charconv>
#include <optional>

#include "base/ascii.h"
#include "base/moment.h"
#include "tools/carillon/input/time_text.h"

namespace carillon {
namespace {

constexpr std::uint64_t kDefaultRangeSeconds = 5 * 60;
constexpr double kMaxSecondsArgument = 366.0 * 86400;

std::optional<std::uint64_t> UnitSeconds(char unit) {
  switch (unit) {
    case 's':
      return 1;
    case 'm':
      return 60;
    case 'h':
      return 3600;
    case 'd':
      return 86400;
    default:
      return std::nullopt;
  }
}

}  // namespace

StatusOr<EpochRange> ParseRangeArguments(std::string_view from, std::string_view to, Epoch now) {
  EpochRange range{Epoch{now.value() - std::min(now.value(), kDefaultRangeSeconds)},
                   Epoch{now.value() + 1}};
  if (!from.empty()) {
    ASSIGN_OR_RETURN(range.first, ParseMoment("--from", from, now));
  }
  if (!to.empty()) {
    ASSIGN_OR_RETURN(range.limit, ParseMoment("--to", to, now, Edge::kLimit));
  }
  if (range.first >= range.limit) {
    return InvalidArgument("the range is empty: from {} up to before {}", FormatTime(range.first),
                           FormatTime(range.limit));
  }
  return range;
}

std::vector<std::string> JoinDashedValues(const std::vector<std::string>& arguments) {
  std::vector<std::string> joined;
  bool touching = true;
  for (const std::string& argument : arguments) {
    const bool dashed = argument.size() > 1 && argument[0] == '-' && IsDigit(argument[1]);
    const bool after_option = !joined.empty() && joined.back().starts_with("--") &&
                              joined.back().find('=') == std::string::npos;
    if (argument == "--") touching = false;
    if (touching && dashed && after_option) {
      joined.back() += "=" + argument;
    } else {
      joined.push_back(argument);
    }
  }
  return joined;
}

StatusOr<double> ParseSecondsArgument(std::string_view option, std::string_view text) {
  std::string_view digits = text;
  double unit = 1;
  if (!digits.empty() && UnitSeconds(digits.back()).has_value()) {
    unit = static_cast<double>(*UnitSeconds(digits.back()));
    digits.remove_suffix(1);
  }
  double value = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), value,
                                            std::chars_format::fixed);
  const bool whole = error == std::errc{} && end == digits.data() + digits.size();
  if (!whole || !(value > 0) || value * unit > kMaxSecondsArgument) {
    return InvalidArgument("{} '{}' is no number of seconds above zero (30, 0.5, 5m)", option,
                           text);
  }
  return value * unit;
}

}  // namespace carillon
