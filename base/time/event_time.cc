#include "base/time/event_time.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cmath>

#include <fmt/format.h>

#include "base/text/ascii.h"

namespace carillon {
namespace {

// How many decimal places a unit's point moves to the right to give microseconds.
int PlacesOf(TimeUnit unit) {
  switch (unit) {
    case TimeUnit::kSeconds:
      return 6;
    case TimeUnit::kMilliseconds:
      return 3;
    case TimeUnit::kMicroseconds:
      return 0;
    case TimeUnit::kNanoseconds:
      return -3;
  }
  return 0;
}

std::optional<std::int64_t> TimeOfDouble(std::string_view digits, int places) {
  double value = 0;
  const auto result = std::from_chars(digits.data(), digits.data() + digits.size(), value);
  if (result.ec != std::errc{} || result.ptr != digits.data() + digits.size()) return std::nullopt;
  value *= std::pow(10.0, places);
  if (!(std::abs(value) < 9.2e18)) return std::nullopt;
  return static_cast<std::int64_t>(value);
}

// Takes pieces of fixed form from the front of a text; after a mismatch, takes nothing more.
class TextTaker {
 public:
  explicit TextTaker(std::string_view text) : text_(text) {}
  unsigned Number(std::size_t digits) {
    unsigned value = 0;
    for (std::size_t i = 0; i < digits; ++i) {
      if (!good_ || i >= text_.size() || !IsDigit(text_[i])) return Fail();
      value = value * 10 + static_cast<unsigned>(text_[i] - '0');
    }
    text_.remove_prefix(digits);
    return value;
  }
  char OneOf(std::string_view wanted) {
    if (!good_ || text_.empty() || wanted.find(text_[0]) == std::string_view::npos) {
      Fail();
      return '\0';
    }
    const char c = text_[0];
    text_.remove_prefix(1);
    return c;
  }
  // Digits behind a point, as microseconds.
  std::int64_t Fraction() {
    std::int64_t value = 0;
    int taken = 0;
    for (; !text_.empty() && IsDigit(text_[0]); text_.remove_prefix(1)) {
      if (taken++ < 6) value = value * 10 + (text_[0] - '0');
    }
    if (taken == 0) Fail();
    for (; taken < 6; ++taken) value *= 10;
    return value;
  }
  bool Next(char c) const { return good_ && !text_.empty() && text_[0] == c; }
  bool good() const { return good_; }
  bool empty() const { return text_.empty(); }
  std::string_view rest() const { return text_; }

 private:
  unsigned Fail() {
    good_ = false;
    return 0;
  }
  std::string_view text_;
  bool good_ = true;
};

struct Zone {
  std::string_view name;
  int hours;
};

// Names that mean one zone: those of RFC 5322, and of Europe. IST, BST, and others mean several.
constexpr std::array<Zone, 21> kZones = {{
    {"Z", 0},    {"UTC", 0},  {"GMT", 0},  {"UT", 0},   {"EST", -5}, {"EDT", -4}, {"CST", -6},
    {"CDT", -5}, {"MST", -7}, {"MDT", -6}, {"PST", -8}, {"PDT", -7}, {"WET", 0},  {"WEST", 1},
    {"CET", 1},  {"CEST", 2}, {"EET", 2},  {"EEST", 3}, {"MSK", 3},  {"JST", 9},  {"z", 0},
}};

}  // namespace

std::optional<std::int64_t> ZoneOffsetSeconds(std::string_view zone) {
  for (const Zone& known : kZones) {
    if (known.name == zone) return known.hours * 3600;
  }
  TextTaker taker(zone);
  const char sign = taker.OneOf("+-");
  const unsigned hours = taker.Number(2);
  if (taker.Next(':')) taker.OneOf(":");
  const unsigned minutes = taker.empty() ? 0 : taker.Number(2);
  if (!taker.good() || !taker.empty() || hours > 23 || minutes > 59) return std::nullopt;
  const std::int64_t seconds = std::int64_t{hours} * 3600 + std::int64_t{minutes} * 60;
  return sign == '-' ? -seconds : seconds;
}

std::int64_t DaysSince1970(std::int64_t year, unsigned month, unsigned day) {
  const auto date = std::chrono::year(static_cast<int>(year)) / std::chrono::month(month) / 1;
  return std::chrono::sys_days(date).time_since_epoch().count() + day - 1;
}

std::int64_t YearOf(std::int64_t time_us) {
  const std::chrono::sys_time<std::chrono::microseconds> time{std::chrono::microseconds(time_us)};
  return static_cast<int>(
      std::chrono::year_month_day(std::chrono::floor<std::chrono::days>(time)).year());
}

std::optional<std::int64_t> TimeOfNumber(std::string_view digits, TimeUnit unit) {
  const int places = PlacesOf(unit);
  const auto is_exponent = [](char c) { return c == 'e' || c == 'E'; };
  if (std::ranges::any_of(digits, is_exponent)) return TimeOfDouble(digits, places);
  const bool negative = digits.starts_with('-');
  if (negative) digits.remove_prefix(1);
  const std::size_t point = std::min(digits.find('.'), digits.size());
  const std::string_view whole = digits.substr(0, point);
  const std::string_view fraction = digits.substr(std::min(point + 1, digits.size()));
  if (whole.empty() || whole.size() > 24) return std::nullopt;
  std::int64_t value = 0;
  const auto push = [&value](char c) {
    return IsDigit(c) && !__builtin_mul_overflow(value, 10, &value) &&
           !__builtin_add_overflow(value, c - '0', &value);
  };
  const std::size_t cut = places < 0 ? static_cast<std::size_t>(-places) : 0;
  for (std::size_t i = 0; i < whole.size(); ++i) {
    if (!IsDigit(whole[i])) return std::nullopt;
    if (i + cut < whole.size() && !push(whole[i])) return std::nullopt;
  }
  for (std::size_t i = 0; i < fraction.size(); ++i) {
    if (!IsDigit(fraction[i])) return std::nullopt;
  }
  for (int i = 0; i < places; ++i) {
    const auto place = static_cast<std::size_t>(i);
    if (!push(place < fraction.size() ? fraction[place] : '0')) return std::nullopt;
  }
  return negative ? -value : value;
}

std::optional<std::int64_t> TimeOfAnyUnit(std::string_view digits) {
  constexpr std::array<double, 3> kLimits = {1e11, 1e14, 1e17};
  constexpr std::array<TimeUnit, 4> kUnits = {TimeUnit::kSeconds, TimeUnit::kMilliseconds,
                                              TimeUnit::kMicroseconds, TimeUnit::kNanoseconds};
  double number = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), number);
  if (error != std::errc() || end != digits.data() + digits.size()) return std::nullopt;
  std::size_t unit = 0;
  while (unit < kLimits.size() && std::abs(number) >= kLimits[unit]) ++unit;
  return TimeOfNumber(digits, kUnits[unit]);
}

std::optional<std::int64_t> TimeOfClock(std::string_view text) {
  TextTaker taker(text);
  const unsigned hour = taker.Number(2);
  taker.OneOf(":");
  const unsigned minute = taker.Number(2);
  unsigned second = 0;
  if (taker.Next(':')) {
    taker.OneOf(":");
    second = taker.Number(2);
  }
  std::int64_t fraction = 0;
  if (taker.Next('.') || taker.Next(',')) {
    taker.OneOf(".,");
    fraction = taker.Fraction();
  }
  std::int64_t offset = 0;
  if (taker.good() && !taker.empty()) {
    std::string_view zone = taker.rest();
    if (zone.front() == ' ') zone.remove_prefix(1);
    const std::optional<std::int64_t> known = ZoneOffsetSeconds(zone);
    if (!known.has_value()) return std::nullopt;
    offset = *known;
  }
  if (!taker.good() || hour > 23 || minute > 59 || second > 60) return std::nullopt;
  return (hour * 3600 + minute * 60 + second - offset) * kSecondUs + fraction;
}

std::optional<std::int64_t> TimeOfText(std::string_view text) {
  TextTaker taker(text);
  const unsigned year = taker.Number(4);
  const char mark = taker.OneOf("-/");
  const unsigned month = taker.Number(2);
  taker.OneOf({&mark, 1});
  const unsigned day = taker.Number(2);
  const std::chrono::year_month_day date{std::chrono::year(static_cast<int>(year)),
                                         std::chrono::month(month), std::chrono::day(day)};
  if (!taker.good() || !date.ok()) return std::nullopt;
  const std::int64_t midnight = DaysSince1970(year, month, day) * kDayUs;
  if (taker.empty()) return midnight;
  taker.OneOf("Tt ");
  if (!taker.good()) return std::nullopt;
  const std::optional<std::int64_t> of_day = TimeOfClock(taker.rest());
  if (!of_day.has_value()) return std::nullopt;
  return midnight + *of_day;
}

std::string TextOfTime(std::int64_t time_us) {
  const std::chrono::sys_time<std::chrono::microseconds> time{std::chrono::microseconds(time_us)};
  const auto day = std::chrono::floor<std::chrono::days>(time);
  const std::chrono::year_month_day date{day};
  const std::chrono::hh_mm_ss clock{std::chrono::floor<std::chrono::milliseconds>(time - day)};
  return fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z", static_cast<int>(date.year()),
                     static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                     clock.hours().count(), clock.minutes().count(), clock.seconds().count(),
                     clock.subseconds().count());
}

}  // namespace carillon
