#include "tools/carillon/input/time_text.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cmath>
#include <ctime>
#include <optional>

#include "base/ascii.h"
#include "base/event_time.h"

namespace carillon {
namespace {

constexpr std::size_t kMaxTimeTextBytes = 128;
constexpr std::string_view kPatternPrefix = "strptime:";
constexpr std::string_view kClfTime = "17/May/2015:10:05:03 +0000";
constexpr std::array<std::string_view, 12> kMonths = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                                      "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};

// `text` cut, for messages.
std::string_view Quote(std::string_view text) {
  return text.substr(0, kMaxTimeTextBytes);
}

Status NotATime(std::string_view text, std::string_view form) {
  return InvalidArgument("'{}' is no time as {}", Quote(text), form);
}

StatusOr<Epoch> ToEpoch(std::int64_t seconds, std::string_view text) {
  if (seconds < 0) return InvalidArgument("time '{}' is before 1970", Quote(text));
  if (static_cast<std::uint64_t>(seconds) > kMaxEpoch) {
    return InvalidArgument("time '{}' is beyond {} seconds; is it in milliseconds?", Quote(text),
                           kMaxEpoch);
  }
  return Epoch{static_cast<std::uint64_t>(seconds)};
}

StatusOr<Epoch> ToEpochOfUs(std::int64_t us, std::string_view text) {
  return ToEpoch(us < 0 ? -1 : us / kSecondUs, text);
}

bool IsLetter(char c) {
  return (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z');
}

// Where `pattern` has its next %f or %Z; its size: nowhere.
std::size_t FindOwn(std::string_view pattern, std::size_t begin) {
  for (std::size_t at = begin; at + 1 < pattern.size(); ++at) {
    if (pattern[at] != '%') continue;
    if (pattern[at + 1] == 'f' || pattern[at + 1] == 'Z') return at;
    ++at;
  }
  return pattern.size();
}

// Of any of the known forms.
StatusOr<Epoch> ParseAnyTime(std::string_view text) {
  if (const auto number = TimeOfAnyUnit(text)) return ToEpochOfUs(*number, text);
  if (const auto time = TimeOfText(text)) return ToEpochOfUs(*time, text);
  StatusOr<Epoch> clf = ParseClfTime(text);
  if (clf.ok()) return clf;
  return InvalidArgument(
      "'{}' is no time of a known form; say which: --time-format "
      "'strptime:%d.%m.%Y %H:%M'",
      Quote(text));
}

std::optional<double> ParseDouble(std::string_view text) {
  double value = 0;
  const auto [end, error] =
      std::from_chars(text.data(), text.data() + text.size(), value, std::chars_format::fixed);
  if (error != std::errc{} || end != text.data() + text.size()) return std::nullopt;
  return value;
}

}  // namespace

StatusOr<TimeFormat> ParseTimeFormat(std::string_view text) {
  if (text == "auto") return TimeFormat{TimeKind::kAuto, {}};
  if (text == "unix") return TimeFormat{TimeKind::kUnix, {}};
  if (text == "unix_ms") return TimeFormat{TimeKind::kUnixMs, {}};
  if (text == "rfc3339") return TimeFormat{TimeKind::kRfc3339, {}};
  if (text == "clf") return TimeFormat{TimeKind::kClf, {}};
  if (text.starts_with(kPatternPrefix) && text.size() > kPatternPrefix.size()) {
    return TimeFormat{TimeKind::kStrptime, std::string(text.substr(kPatternPrefix.size()))};
  }
  return InvalidArgument(
      "time format '{}' is none of auto, unix, unix_ms, rfc3339, clf, strptime:PATTERN", text);
}

StatusOr<Epoch> ParseUnixTime(std::string_view text) {
  const std::optional<double> number = ParseDouble(text);
  if (!number.has_value()) return NotATime(text, "seconds since 1970");
  return ParseTimeNumber({TimeKind::kUnix, {}}, *number);
}

StatusOr<Epoch> ParseUnixMillis(std::string_view text) {
  const std::optional<double> number = ParseDouble(text);
  if (!number.has_value()) return NotATime(text, "milliseconds since 1970");
  return ParseTimeNumber({TimeKind::kUnixMs, {}}, *number);
}

StatusOr<Epoch> ParseRfc3339(std::string_view text) {
  const std::optional<std::int64_t> us = TimeOfText(text);
  if (!us.has_value()) return NotATime(text, "RFC 3339 has it (2015-04-07T13:57:23Z)");
  return ToEpochOfUs(*us, text);
}

StatusOr<Epoch> ParseClfTime(std::string_view text) {
  // The same as 2015-05-17 10:05:03 +0000.
  if (text.size() == kClfTime.size() && text[2] == '/' && text[6] == '/' && text[11] == ':') {
    const auto* const month = std::find(kMonths.begin(), kMonths.end(), text.substr(3, 3));
    std::array<char, kClfTime.size()> iso{};
    const auto end =
        fmt::format_to_n(iso.data(), iso.size(), "{}-{:02}-{} {}", text.substr(7, 4),
                         month - kMonths.begin() + 1, text.substr(0, 2), text.substr(12));
    const auto us = TimeOfText({iso.data(), std::min(end.size, iso.size())});
    if (us.has_value()) return ToEpochOfUs(*us, text);
  }
  return NotATime(text, "access logs have it (17/May/2015:10:05:03 +0000)");
}

StatusOr<Epoch> ParseWithPattern(const std::string& pattern, std::string_view text) {
  if (text.size() > kMaxTimeTextBytes) return NotATime(text, pattern);
  const std::string terminated(text);
  const char* at = terminated.c_str();
  std::tm fields{};
  fields.tm_mday = 1;
  std::int64_t offset = 0;
  for (std::size_t begin = 0; begin < pattern.size();) {
    // strptime passes over %Z without using it, and knows no %f.
    const std::size_t own = FindOwn(pattern, begin);
    if (own > begin) at = strptime(at, pattern.substr(begin, own - begin).c_str(), &fields);
    if (at == nullptr) return NotATime(text, pattern);
    begin = own + 2;
    if (own == pattern.size()) break;
    const char* const end = std::find_if_not(at, terminated.data() + terminated.size(),
                                             pattern[own + 1] == 'f' ? IsDigit : IsLetter);
    const std::string_view taken(at, static_cast<std::size_t>(end - at));
    if (taken.empty()) return NotATime(text, pattern);
    if (pattern[own + 1] == 'Z') {
      const std::optional<std::int64_t> zone = ZoneOffsetSeconds(taken);
      if (!zone.has_value()) {
        return InvalidArgument(
            "'{}': the zone {} is not known, or means several; give its offset "
            "(+0100, %z)",
            Quote(text), taken);
      }
      offset = *zone;
    }
    at = end;
  }
  if (at != terminated.data() + terminated.size()) return NotATime(text, pattern);
  offset += fields.tm_gmtoff;
  return ToEpoch(static_cast<std::int64_t>(timegm(&fields)) - offset, text);
}

namespace {

// Whether a time that could be read names no zone.
bool IsLocal(const TimeFormat& format, std::string_view text) {
  if (format.kind == TimeKind::kStrptime) {
    const std::string& pattern = format.pattern;
    return pattern.find("%z") == pattern.npos && pattern.find("%Z") == pattern.npos &&
           pattern.find("%s") == pattern.npos;
  }
  constexpr std::string_view kDate = "2015-04-07";
  const bool is_date = text.size() >= kDate.size() && (text[4] == '-' || text[4] == '/');
  if (!is_date || (format.kind != TimeKind::kAuto && format.kind != TimeKind::kRfc3339)) {
    return false;
  }
  return text.size() == kDate.size() ||
         text.find_first_not_of("0123456789:.,", kDate.size() + 1) == text.npos;
}

StatusOr<Epoch> ParseAsUtc(const TimeFormat& format, std::string_view text) {
  switch (format.kind) {
    case TimeKind::kAuto:
      return ParseAnyTime(text);
    case TimeKind::kUnix:
      return ParseUnixTime(text);
    case TimeKind::kUnixMs:
      return ParseUnixMillis(text);
    case TimeKind::kRfc3339:
      return ParseRfc3339(text);
    case TimeKind::kClf:
      return ParseClfTime(text);
    case TimeKind::kStrptime:
      return ParseWithPattern(format.pattern, text);
  }
  return Internal("a time format that is none");
}

}  // namespace

StatusOr<Epoch> ParseTimeText(const TimeFormat& format, std::string_view text, bool* is_local) {
  ASSIGN_OR_RETURN(const Epoch shown, ParseAsUtc(format, text));
  const bool local = IsLocal(format, text);
  if (is_local != nullptr) *is_local = local;
  return local && format.zone ? format.zone->ToUtc(shown) : shown;
}

StatusOr<Epoch> ParseTimeNumber(const TimeFormat& format, double number) {
  if (format.kind == TimeKind::kAuto) {
    // As TimeOfAnyUnit tells them apart.
    double seconds = number;
    for (int i = 0; i < 3 && std::abs(seconds) >= 1e11; ++i) seconds /= 1000;
    return ParseTimeNumber({TimeKind::kUnix, {}}, seconds);
  }
  if (format.kind != TimeKind::kUnix && format.kind != TimeKind::kUnixMs) {
    return InvalidArgument("the time {} is a number, want a text", number);
  }
  if (format.kind == TimeKind::kUnixMs && number >= double{kYear2000} &&
      number < double{kYear2100}) {
    return InvalidArgument("time {} is in January or February 1970; is it in seconds?", number);
  }
  const double seconds = std::floor(format.kind == TimeKind::kUnix ? number : number / 1000);
  // Beyond this a double does not fit an integer.
  if (!(std::abs(seconds) < 9e18)) return InvalidArgument("time {} is out of range", number);
  return ToEpoch(static_cast<std::int64_t>(seconds), fmt::format("{}", number));
}

std::string FormatTime(Epoch epoch) {
  const std::chrono::sys_seconds time{
      std::chrono::seconds(static_cast<std::int64_t>(std::min(epoch.value(), kMaxEpoch)))};
  const auto day = std::chrono::floor<std::chrono::days>(time);
  const std::chrono::year_month_day date{day};
  const std::chrono::hh_mm_ss clock{time - day};
  return fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}Z", static_cast<int>(date.year()),
                     static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                     clock.hours().count(), clock.minutes().count(), clock.seconds().count());
}

}  // namespace carillon
