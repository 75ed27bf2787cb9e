#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

// Splits a written date and time, such as "24/Dec/2026 14:05", into its fields (year, month, hour,
// and so on). TimeReader then validates the fields and supplies those that are missing. Pure.
namespace carillon {

enum class DateOrder : std::uint8_t { kDayFirst, kMonthFirst, kYearFirst };
inline constexpr std::size_t kDateOrders = 3;

struct WrittenDate {
  int year = 0;  // 0: not written
  int month = 0;
  int day = 0;
  bool operator==(const WrittenDate&) const = default;
};

struct WrittenTime {
  std::size_t size = 0;  // of its text
  // If `is_unordered`, the order of day, month, and year is ambiguous (01/02/2026), and this has
  // one reading of the date for each DateOrder. Otherwise only the first element is used.
  std::array<WrittenDate, kDateOrders> dates;
  bool is_unordered = false;
  bool has_clock = false;
  int hour = 0;
  int minute = 0;
  int second = 0;
  std::int64_t fraction_us = 0;
  std::optional<std::int64_t> offset_seconds;
  std::string_view zone_name;  // a part of the text; only without an offset
};

// Parses the longest prefix of `text` that is a timestamp; nullopt: there is none. The table shows
// the accepted forms; "clock" means the time of day.
//
//   date   2026-12-24  2026/12/24  20261224  24.12.2026  12/24/26  24/Dec/2026  Thu, 24 Dec 2026
//          Dec 24, 2026; and only before a clock: Dec 24  12-24  261224
//   clock  14:05  14:05:01.5  14:05:01,5  14.05.01  140501  2:05:01 PM
//   zone   Z  +01:00  +0100  GMT+1  CET
//
// The year may also come last, as in "Thu Dec 24 14:05:01 UTC 2026".
std::optional<WrittenTime> ScanTime(std::string_view text);
// Parses `text` as ScanTime does, but returns nullopt unless the whole text is a time. It also
// accepts glog's "1224 14:05:01".
std::optional<WrittenTime> ScanWholeTime(std::string_view text);
// The time that `text` begins with, by a pattern of strptime(3). %f is a fraction of any length.
std::optional<WrittenTime> ScanTimeAs(const std::string& pattern, std::string_view text);

// Whether `text` is a time of day without a date: "14:05", "2:05:01 PM".
bool IsClock(std::string_view text);
// Whether a digit, a colon, and two digits follow each other anywhere in `text`.
bool ContainsClock(std::string_view text);

}  // namespace carillon
