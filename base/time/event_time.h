#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

// Times as programs write them into events, as microseconds since 1970. Pure.
namespace carillon {

enum class TimeUnit : std::uint8_t { kSeconds, kMilliseconds, kMicroseconds, kNanoseconds };

// "1700000000.123": a decimal number, read exactly, cut below a microsecond; with an exponent, as a
// double. nullopt: no number, or beyond 64 bits.
std::optional<std::int64_t> TimeOfNumber(std::string_view digits, TimeUnit unit);
// A decimal number in the unit that its size tells: seconds end in the year 5138, where
// milliseconds begin in 1973, and so on to nanoseconds. nullopt: as above.
std::optional<std::int64_t> TimeOfAnyUnit(std::string_view digits);
// "2023-11-14T22:13:20.123Z" and its like: a date alone, '/' in it, a space for the T, no seconds,
// a comma before the fraction, a zone as ZoneOffsetSeconds knows it, or none: UTC.
std::optional<std::int64_t> TimeOfText(std::string_view text);
// "2023-11-14T22:13:20.123Z", cut below a millisecond. Requires: a time of the years 0 to 9999.
std::string TextOfTime(std::int64_t time_us);
// What follows the date there, from midnight on: "22:13", "22:13:20,5 +01:00".
std::optional<std::int64_t> TimeOfClock(std::string_view text);
// East of UTC: "+01", "-0430", "+05:30", "Z", "EST", "CEST". nullopt: a name that is not known, or
// means several zones.
std::optional<std::int64_t> ZoneOffsetSeconds(std::string_view zone);

// Of a date in the proleptic Gregorian calendar. Requires: month 1..12, day 1..31.
std::int64_t DaysSince1970(std::int64_t year, unsigned month, unsigned day);
// The year of a time.
std::int64_t YearOf(std::int64_t time_us);

inline constexpr std::int64_t kSecondUs = 1'000'000;
inline constexpr std::int64_t kDayUs = 86'400 * kSecondUs;

}  // namespace carillon
