#include "query/values/value.h"

#include <array>
#include <charconv>
#include <chrono>
#include <cmath>

#include <fmt/format.h>

#include "base/text/ascii.h"
#include "base/text/json_writer.h"
#include "base/text/utf8.h"
#include "base/time/event_time.h"

namespace carillon::sql {
namespace {

constexpr double kTwoTo63 = 9223372036854775808.0;

int Sign(Int128 a, Int128 b) {
  return a < b ? -1 : a > b ? 1 : 0;
}

// Of digits without leading zeros, with or without a minus.
int CompareDigits(std::string_view a, std::string_view b) {
  const bool negative = a.starts_with('-');
  if (negative != b.starts_with('-')) return negative ? -1 : 1;
  const int greater = a.size() != b.size() ? (a.size() < b.size() ? -1 : 1) : a.compare(b);
  return negative ? -greater : greater;
}

int CompareDoubles(const Value& a, const Value& b) {
  if (a.number != b.number) return a.number < b.number ? -1 : 1;
  return a.text.empty() || b.text.empty() ? 0 : CompareDigits(a.text, b.text);
}

// Exactly: 2^53 + 1 is not 2^53.
int CompareMixed(std::int64_t a, double b) {
  if (b >= kTwoTo63) return -1;
  if (b < -kTwoTo63) return 1;
  const double whole = std::floor(b);
  const int order = Sign(a, static_cast<std::int64_t>(whole));
  return order != 0 || whole == b ? order : -1;
}

int CompareNumbers(const Value& a, const Value& b) {
  if (a.kind == Kind::kInteger) {
    return b.kind == Kind::kInteger ? Sign(a.integer, b.integer)
                                    : CompareMixed(a.integer, b.number);
  }
  return b.kind == Kind::kInteger ? -CompareMixed(b.integer, a.number) : CompareDoubles(a, b);
}

// Of intervals: a month counts as 30 days.
Int128 IntervalLength(const Value& interval) {
  return interval.integer + Int128{interval.months} * 30 * kDayUs;
}

int CompareOfOneKind(const Value& a, const Value& b) {
  if (a.is_number()) return CompareNumbers(a, b);
  if (a.kind == Kind::kInterval) return Sign(IntervalLength(a), IntervalLength(b));
  if (a.kind == Kind::kText || a.kind == Kind::kJson) return a.text.compare(b.text);
  return Sign(a.integer, b.integer);
}

// Numbers are one kind.
int Rank(const Value& value) {
  if (value.is_null()) return 100;
  return static_cast<int>(value.kind == Kind::kDouble ? Kind::kInteger : value.kind);
}

void AppendTime(std::int64_t micros, std::string* out) {
  const std::chrono::sys_time<std::chrono::microseconds> time{std::chrono::microseconds(micros)};
  const auto day = std::chrono::floor<std::chrono::days>(time);
  const std::chrono::year_month_day date(day);
  const std::int64_t of_day = (time - day).count();
  const std::int64_t seconds = of_day / kSecondUs;
  // By hand: with a format, the times are a third of what an answer of many rows costs.
  const auto append = [out](char before, std::int64_t below_100) {
    const std::array text = {before, static_cast<char>('0' + below_100 / 10),
                             static_cast<char>('0' + below_100 % 10)};
    out->append(text.data(), text.size());
  };
  const int year = static_cast<int>(date.year());
  *out += year >= 1000 ? fmt::format_int(year).str() : fmt::format("{:04}", year);
  append('-', static_cast<unsigned>(date.month()));
  append('-', static_cast<unsigned>(date.day()));
  append('T', seconds / 3600);
  append(':', seconds / 60 % 60);
  append(':', seconds % 60);
  if (const std::int64_t fraction = of_day % kSecondUs; fraction != 0) {
    fmt::format_to(std::back_inserter(*out), ".{:06}", fraction);
    while (out->back() == '0') out->pop_back();
  }
  out->push_back('Z');
}

void AppendInterval(const Value& value, std::string* out) {
  auto part = [out, first = true](std::int64_t count, const char* unit) mutable {
    if (count == 0) return;
    fmt::format_to(std::back_inserter(*out), "{}{} {}{}", first ? "" : " ", count, unit,
                   count == 1 || count == -1 ? "" : "s");
    first = false;
  };
  const std::size_t before = out->size();
  part(value.months / 12, "year");
  part(value.months % 12, "mon");
  part(value.integer / kDayUs, "day");
  std::int64_t rest = value.integer % kDayUs;
  if (rest == 0 && out->size() > before) return;
  if (out->size() > before) out->push_back(' ');
  if (rest < 0) out->push_back('-');
  rest = std::abs(rest);
  const std::int64_t seconds = rest / kSecondUs;
  fmt::format_to(std::back_inserter(*out), "{:02}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60,
                 seconds % 60);
  if (rest % kSecondUs == 0) return;
  fmt::format_to(std::back_inserter(*out), ".{:06}", rest % kSecondUs);
  while (out->back() == '0') out->pop_back();
}

// "12.75" and its like: up to 15 digits, whose quotient by a power of ten is the nearest double.
std::optional<Value> ShortNumberOf(std::string_view digits) {
  constexpr double kPowers[] = {1e0, 1e1, 1e2,  1e3,  1e4,  1e5,  1e6,  1e7,
                                1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15};
  const bool negative = digits.starts_with('-');
  if (negative) digits.remove_prefix(1);
  if (digits.empty() || digits.size() > 15) return std::nullopt;
  std::int64_t number = 0;
  std::size_t behind = 0;  // the point, and the digits behind it
  for (const char c : digits) {
    if (behind > 0 || c == '.') ++behind;
    if (c >= '0' && c <= '9') {
      number = number * 10 + (c - '0');
    } else if (c != '.' || behind != 1) {
      return std::nullopt;
    }
  }
  if (negative) number = -number;
  if (behind == 0) return Value::Integer(number);
  if (behind == 1 || behind == digits.size()) return std::nullopt;  // no digit on one side
  return Value::Double(static_cast<double>(number) / kPowers[behind - 1]);
}

}  // namespace

bool HasLeadingZero(std::string_view digits) {
  if (digits.starts_with('-')) digits.remove_prefix(1);
  return digits.size() > 1 && digits[0] == '0' && IsDigit(digits[1]);
}

std::string WholeText(std::string_view text) {
  return RepairUtf8(text);
}

std::optional<int> Compare(const Value& a, const Value& b) {
  if (a.is_null() || b.is_null() || Rank(a) != Rank(b)) return std::nullopt;
  return CompareOfOneKind(a, b);
}

int Order(const Value& a, const Value& b) {
  const int rank = Rank(a) - Rank(b);
  return rank != 0 || a.is_null() ? rank : CompareOfOneKind(a, b);
}

std::optional<std::int64_t> ToInteger(const Value& value) {
  if (value.kind == Kind::kInteger) return value.integer;
  if (value.kind != Kind::kDouble || !value.text.empty()) return std::nullopt;
  if (std::floor(value.number) != value.number || std::abs(value.number) >= kTwoTo63) {
    return std::nullopt;
  }
  return static_cast<std::int64_t>(value.number);
}

std::optional<Value> NumberOf(std::string_view digits) {
  constexpr std::size_t kSurelyFit = 18;
  std::int64_t small = 0;  // most numbers are a few digits
  std::size_t read = 0;
  for (; read < std::min(digits.size(), kSurelyFit); ++read) {
    const auto digit = static_cast<unsigned>(digits[read] - '0');
    if (digit > 9) break;
    small = small * 10 + digit;
  }
  if (read == digits.size() && read > 0) return Value::Integer(small);
  if (const std::optional<Value> number = ShortNumberOf(digits)) return number;
  const char* const end = digits.data() + digits.size();
  std::int64_t integer = 0;
  if (const auto whole = std::from_chars(digits.data(), end, integer);
      whole.ptr == end && whole.ec == std::errc()) {
    return Value::Integer(integer);
  }
  double number = 0;
  const auto any = std::from_chars(digits.data(), end, number);
  if (any.ptr != end || any.ec != std::errc() || !std::isfinite(number)) return std::nullopt;
  const bool is_whole = digits.find_first_not_of("-0123456789") == std::string_view::npos;
  return Value::Double(number, is_whole ? digits : std::string_view());
}

void AppendText(const Value& value, std::string* out) {
  switch (value.kind) {
    case Kind::kNull:
      return;
    case Kind::kBool:
      *out += value.integer != 0 ? "true" : "false";
      return;
    case Kind::kInteger:
      *out += fmt::format_int(value.integer).c_str();
      return;
    case Kind::kDouble:
      if (value.text.empty()) {
        fmt::format_to(std::back_inserter(*out), "{}", value.number);
      } else {
        *out += value.text;
      }
      return;
    case Kind::kInterval:
      return AppendInterval(value, out);
    case Kind::kTime:
      return AppendTime(value.integer, out);
    case Kind::kText:
    case Kind::kJson:
      *out += value.text;
      return;
  }
}

void AppendJson(const Value& value, std::string* out) {
  if (value.is_null()) {
    *out += "null";
  } else if (value.kind == Kind::kText) {
    AppendJsonString(value.text, out);
  } else if (value.kind == Kind::kTime || value.kind == Kind::kInterval) {
    out->push_back('"');
    AppendText(value, out);
    out->push_back('"');
  } else {
    AppendText(value, out);
  }
}

void Encode(const Value& value, Bytes* out) {
  // A double that is whole is the integer it equals.
  if (value.kind == Kind::kDouble) {
    if (const std::optional<std::int64_t> integer = ToInteger(value)) {
      return Encode(Value::Integer(*integer), out);
    }
  }
  out->push_back(static_cast<char>(value.kind));
  switch (value.kind) {
    case Kind::kNull:
      return;
    case Kind::kBool:
      out->push_back(static_cast<char>(value.integer));
      return;
    case Kind::kInterval:
      PutFixed(out, static_cast<std::uint32_t>(value.months));
      PutFixed(out, static_cast<std::uint64_t>(value.integer));
      return;
    case Kind::kInteger:
    case Kind::kTime:
      PutFixed(out, static_cast<std::uint64_t>(value.integer));
      return;
    case Kind::kDouble:
      PutFixed(out, std::bit_cast<std::uint64_t>(value.number));
      PutString(out, value.text);
      return;
    case Kind::kText:
    case Kind::kJson:
      PutString(out, value.text);
      return;
  }
}

Value Decode(Decoder* decoder) {
  const auto kind = static_cast<Kind>(decoder->Fixed<std::uint8_t>());
  switch (kind) {
    case Kind::kNull:
      return Value::Null();
    case Kind::kBool:
      return Value::Bool(decoder->Fixed<std::uint8_t>() != 0);
    case Kind::kInterval: {
      const auto months = static_cast<std::int32_t>(decoder->Fixed<std::uint32_t>());
      return Value::Interval(months, static_cast<std::int64_t>(decoder->Fixed<std::uint64_t>()));
    }
    case Kind::kInteger:
      return Value::Integer(static_cast<std::int64_t>(decoder->Fixed<std::uint64_t>()));
    case Kind::kTime:
      return Value::Time(static_cast<std::int64_t>(decoder->Fixed<std::uint64_t>()));
    case Kind::kDouble: {
      const auto number = std::bit_cast<double>(decoder->Fixed<std::uint64_t>());
      return Value::Double(number, decoder->String());
    }
    case Kind::kText:
      return Value::Text(decoder->String());
    case Kind::kJson:
      return Value::Json(decoder->String());
  }
  (void)decoder->Take(decoder->remaining() + 1);  // an unknown kind: fails
  return Value::Null();
}

}  // namespace carillon::sql
