#include "query/functions/functions.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cmath>
#include <functional>
#include <string>

#include <absl/container/flat_hash_map.h>

#include "base/text/ascii.h"
#include "base/time/event_time.h"
#include "query/values/compound.h"
#include "query/values/json_text.h"
#include "query/values/letters.h"
#include "query/values/time_text.h"

namespace carillon::sql {
namespace {

using Arguments = std::span<const Value>;

bool AreIntegers(Arguments a) {
  return a[0].kind == Kind::kInteger && a[1].kind == Kind::kInteger;
}

// Of integers exactly, while the result has room; else of doubles.
template <typename Exact, typename Near>
Value Arithmetic(Arguments a, const Exact& exact, const Near& near) {
  if (AreIntegers(a)) {
    std::int64_t result = 0;
    if (!exact(a[0].integer, a[1].integer, &result)) return Value::Integer(result);
  }
  const std::optional<double> left = ToDouble(a[0]);
  const std::optional<double> right = ToDouble(a[1]);
  return left && right ? Value::Double(near(*left, *right)) : Value::Null();
}

// `date` and so many months later, on the last day of the month if it has no such day.
std::int64_t AddMonths(std::int64_t micros, std::int32_t months) {
  using std::chrono::microseconds;
  const std::chrono::sys_time<microseconds> time{microseconds(micros)};
  const auto day = std::chrono::floor<std::chrono::days>(time);
  std::chrono::year_month_day date(day);
  date += std::chrono::months(months);
  if (!date.ok()) date = date.year() / date.month() / std::chrono::last;
  return (std::chrono::sys_days(date).time_since_epoch() + (time - day)) / microseconds(1);
}

Value Shift(const Value& time, const Value& interval, int sign) {
  constexpr std::int32_t kMaxMonths = 100'000;
  if (std::abs(std::int64_t{interval.months}) > kMaxMonths) return Value::Null();
  const std::int64_t shifted =
      interval.months == 0 ? time.integer : AddMonths(time.integer, sign * interval.months);
  const Int128 micros = Int128{shifted} + Int128{interval.integer} * sign;
  const auto whole = static_cast<std::int64_t>(micros);
  return whole == micros ? Value::Time(whole) : Value::Null();
}

// Null where it has no room.
Value AddIntervals(const Value& a, const Value& b, int sign) {
  const Int128 micros = Int128{a.integer} + Int128{b.integer} * sign;
  const std::int64_t months = std::int64_t{a.months} + std::int64_t{b.months} * sign;
  const auto whole = static_cast<std::int64_t>(micros);
  const auto short_months = static_cast<std::int32_t>(months);
  if (whole != micros || short_months != months) return Value::Null();
  return Value::Interval(short_months, whole);
}

// What is added to a time without a unit: to a date, days.
Value Days(const Value& days) {
  constexpr std::int64_t kMaxDays = 100'000'000;
  const bool fits = days.integer > -kMaxDays && days.integer < kMaxDays;
  return fits ? Value::Interval(0, days.integer * kDayUs) : Value::Null();
}

Value Add(Arguments a, Scratch* scratch) {
  if (a[0].kind == Kind::kTime && a[1].kind == Kind::kInteger) {
    const Value shifted[] = {a[0], Days(a[1])};
    return Add(shifted, scratch);
  }
  if (a[0].kind == Kind::kInteger && a[1].kind == Kind::kTime) {
    const Value swapped[] = {a[1], a[0]};
    return Add(swapped, scratch);
  }
  if (a[0].kind == Kind::kTime && a[1].kind == Kind::kInterval) return Shift(a[0], a[1], 1);
  if (a[0].kind == Kind::kInterval && a[1].kind == Kind::kTime) return Shift(a[1], a[0], 1);
  if (a[0].kind == Kind::kInterval && a[1].kind == Kind::kInterval) {
    return AddIntervals(a[0], a[1], 1);
  }
  return Arithmetic(
      a, [](auto x, auto y, auto* to) { return __builtin_add_overflow(x, y, to); },
      [](double x, double y) { return x + y; });
}

Value Subtract(Arguments a, Scratch* scratch) {
  if (a[0].kind == Kind::kTime && a[1].kind == Kind::kInteger) {
    const Value shifted[] = {a[0], Days(a[1])};
    return Subtract(shifted, scratch);
  }
  if (a[0].kind == Kind::kTime && a[1].kind == Kind::kInterval) return Shift(a[0], a[1], -1);
  if (a[0].kind == Kind::kTime && a[1].kind == Kind::kTime) {
    return AddIntervals(Value::Interval(0, a[0].integer), Value::Interval(0, a[1].integer), -1);
  }
  if (a[0].kind == Kind::kInterval && a[1].kind == Kind::kInterval) {
    return AddIntervals(a[0], a[1], -1);
  }
  return Arithmetic(
      a, [](auto x, auto y, auto* to) { return __builtin_sub_overflow(x, y, to); },
      [](double x, double y) { return x - y; });
}

Value Scale(const Value& interval, const Value& by) {
  const double factor = ToDouble(by).value_or(0);
  return IntervalOf(interval.months * factor, static_cast<double>(interval.integer) * factor);
}

Value Multiply(Arguments a, Scratch* /*scratch*/) {
  if (a[0].kind == Kind::kInterval && a[1].is_number()) return Scale(a[0], a[1]);
  if (a[1].kind == Kind::kInterval && a[0].is_number()) return Scale(a[1], a[0]);
  return Arithmetic(
      a, [](auto x, auto y, auto* to) { return __builtin_mul_overflow(x, y, to); },
      [](double x, double y) { return x * y; });
}

Value DaysBetween(Arguments a, Scratch* /*scratch*/) {
  if (a[0].kind != Kind::kTime || a[1].kind != Kind::kTime) return Value::Null();
  return Value::Integer(a[0].integer / kDayUs - a[1].integer / kDayUs);
}

Value Divide(Arguments a, Scratch* /*scratch*/) {
  if (a[0].kind == Kind::kInterval) {
    const double by = ToDouble(a[1]).value_or(0);
    return by == 0 ? Value::Null()
                   : IntervalOf(a[0].months / by, static_cast<double>(a[0].integer) / by);
  }
  const bool is_whole =
      AreIntegers(a) && a[1].integer != 0 && a[1].integer != -1 && a[0].integer % a[1].integer == 0;
  if (is_whole) return Value::Integer(a[0].integer / a[1].integer);
  const std::optional<double> left = ToDouble(a[0]);
  const std::optional<double> right = ToDouble(a[1]);
  return left && right && *right != 0 ? Value::Double(*left / *right) : Value::Null();
}

// Of what is an integer by its kind, not by chance: 7 / 2 is 3.
Value DivideIntegers(Arguments a, Scratch* scratch) {
  if (!AreIntegers(a)) return Divide(a, scratch);
  if (a[1].integer == 0) return Value::Null();
  return a[1].integer == -1 ? Value::Double(-static_cast<double>(a[0].integer))
                            : Value::Integer(a[0].integer / a[1].integer);
}

Value Remainder(Arguments a, Scratch* /*scratch*/) {
  if (AreIntegers(a)) {
    if (a[1].integer == 0) return Value::Null();
    return Value::Integer(a[1].integer == -1 ? 0 : a[0].integer % a[1].integer);
  }
  // An unsigned hash keeps its digits, and a double has lost the last of them.
  if (a[0].kind == Kind::kDouble && !a[0].text.empty() && a[1].kind == Kind::kInteger &&
      a[1].integer != 0) {
    const bool is_negative = a[0].text.starts_with('-');
    Int128 rest = 0;
    for (const char digit : a[0].text.substr(is_negative ? 1 : 0)) {
      rest = (rest * 10 + (digit - '0')) % a[1].integer;
    }
    return Value::Integer(static_cast<std::int64_t>(is_negative ? -rest : rest));
  }
  const std::optional<double> left = ToDouble(a[0]);
  const std::optional<double> right = ToDouble(a[1]);
  return left && right && *right != 0 ? Value::Double(std::fmod(*left, *right)) : Value::Null();
}

Value Negate(Arguments a, Scratch* scratch) {
  if (a[0].kind == Kind::kInterval) return AddIntervals(Value::Interval(0, 0), a[0], -1);
  const Value both[] = {Value::Integer(0), a[0]};
  return Subtract(both, scratch);
}

template <double (*Of)(double)>
Value Map(Arguments a, Scratch* /*scratch*/) {
  const std::optional<double> number = ToDouble(a[0]);
  return number ? Value::Double(Of(*number)) : Value::Null();
}
// What leaves an integer as it is.
template <double (*Of)(double)>
Value MapFraction(Arguments a, Scratch* scratch) {
  return a[0].kind == Kind::kInteger ? a[0] : Map<Of>(a, scratch);
}

Value Absolute(Arguments a, Scratch* scratch) {
  const bool is_negative = ToDouble(a[0]).value_or(0) < 0;
  return is_negative ? Negate(a, scratch) : a[0].is_number() ? a[0] : Value::Null();
}

Value Round(Arguments a, Scratch* scratch) {
  if (a.size() == 1) return MapFraction<std::round>(a, scratch);
  const std::optional<double> number = ToDouble(a[0]);
  const std::optional<std::int64_t> places = ToInteger(a[1]);
  if (!number || !places || *places > 300 || *places < -300) return Value::Null();
  if (a[0].kind == Kind::kInteger && *places >= 0) return a[0];
  const double scale = std::pow(10.0, static_cast<double>(std::abs(*places)));
  const double scaled = *places < 0 ? *number / scale : *number * scale;
  if (!(std::abs(scaled) < 1e15)) return a[0];  // it has no digits there
  // 1.005 is a half in decimal, although its double is slightly less.
  const double rounded = std::round(std::nextafter(scaled, 2 * scaled));
  return Value::Double(*places < 0 ? rounded * scale : rounded / scale);
}

Value Power(Arguments a, Scratch* /*scratch*/) {
  const std::optional<double> base = ToDouble(a[0]);
  const std::optional<double> exponent = ToDouble(a[1]);
  return base && exponent ? Value::Double(std::pow(*base, *exponent)) : Value::Null();
}

// log(x) has the base 10.
Value Logarithm(Arguments a, Scratch* scratch) {
  if (a.size() == 1) return Map<std::log10>(a, scratch);
  // With more digits than a double has, log(10, 1000) is exactly 3.
  const long double base = ToDouble(a[0]).value_or(0);
  const long double number = ToDouble(a[1]).value_or(0);
  if (base <= 0 || base == 1 || number <= 0) return Value::Null();
  return Value::Double(static_cast<double>(std::log(number) / std::log(base)));
}

Value SignOfNumber(Arguments a, Scratch* /*scratch*/) {
  const std::optional<int> order = Compare(a[0], Value::Integer(0));
  return order ? Value::Integer(*order) : Value::Null();
}

template <typename Operation>
Value Bitwise(Arguments a, Scratch* /*scratch*/) {
  const std::optional<std::int64_t> left = ToInteger(a[0]);
  const std::optional<std::int64_t> right = ToInteger(a[1]);
  return left && right ? Value::Integer(Operation()(*left, *right)) : Value::Null();
}

template <int Sign>
Value Extreme(Arguments a, Scratch* scratch) {
  Value best;
  for (const Value& value : a) {
    if (value.is_null()) continue;
    if (!best.is_null() && !Compare(value, best)) {
      scratch->Warn("greatest or least orders values of different types by their type", 1);
    }
    if (best.kind == Kind::kJson) scratch->Warn(kOrderOfJson, 1);
    if (best.is_null() || OrderAsTimes(value, best) * Sign > 0) best = value;
  }
  return best;
}

// The number of the equal part of [low, high) that a value lies in, from 1.
Value WidthBucket(Arguments a, Scratch* /*scratch*/) {
  const std::optional<double> value = ToDouble(a[0]);
  const std::optional<double> low = ToDouble(a[1]);
  const std::optional<double> high = ToDouble(a[2]);
  const std::optional<std::int64_t> parts = ToInteger(a[3]);
  if (!value || !low || !high || !parts || *parts < 1 || *parts > INT32_MAX || *low >= *high) {
    return Value::Null();
  }
  if (*value < *low) return Value::Integer(0);
  if (*value >= *high) return Value::Integer(*parts + 1);
  const double part = static_cast<double>(*parts) * (*value - *low) / (*high - *low);
  if (!std::isfinite(part)) return Value::Null();
  return Value::Integer(static_cast<std::int64_t>(part) + 1);
}

Value AsInteger(Arguments a, Scratch* /*scratch*/) {
  if (a[0].kind == Kind::kBool) return Value::Integer(a[0].integer);
  std::optional<Value> number = a[0].is_number() ? std::optional(a[0]) : std::nullopt;
  if (a[0].kind == Kind::kText) number = NumberOf(a[0].text);
  if (!number) return Value::Null();
  if (number->kind == Kind::kDouble) number = Value::Double(std::round(number->number));
  const std::optional<std::int64_t> integer = ToInteger(*number);
  return integer ? Value::Integer(*integer) : Value::Null();
}

// Also numeric and real: all are doubles, or integers that stay exact.
Value AsNumber(Arguments a, Scratch* /*scratch*/) {
  if (a[0].is_number()) return a[0];
  if (a[0].kind == Kind::kBool) return Value::Integer(a[0].integer);
  if (a[0].kind != Kind::kText) return Value::Null();
  return NumberOf(a[0].text).value_or(Value::Null());
}

Value AsText(Arguments a, Scratch* scratch) {
  if (a[0].kind == Kind::kText) return a[0];
  if (a[0].kind == Kind::kJson) return Value::Text(NormalJson(a[0], scratch).text);
  std::string* text = scratch->New();
  AppendText(a[0], text);
  return Value::Text(*text);
}

// Requires: the argument is an event or a field as it was read.
Value AsStoredText(Arguments a, Scratch* scratch) {
  return a[0].kind == Kind::kJson ? Value::Text(AsStored(a[0]).text) : AsText(a, scratch);
}

// A string holds JSON. Any other value of a field is JSON already.
Value AsJson(Arguments a, Scratch* scratch) {
  return a[0].kind == Kind::kText ? ValueOfJson(a[0].text, scratch).value_or(Value::Null()) : a[0];
}

Value AsBool(Arguments a, Scratch* /*scratch*/) {
  if (a[0].kind == Kind::kBool) return a[0];
  if (a[0].kind == Kind::kInteger) return Value::Bool(a[0].integer != 0);
  if (a[0].kind != Kind::kText) return Value::Null();
  return ParseBool(a[0].text).value_or(Value::Null());
}

// A field that stands where a boolean is needed.
Value Condition(Arguments a, Scratch* /*scratch*/) {
  return a[0].kind == Kind::kBool ? a[0] : Value::Null();
}

// The same for a number.
Value OnlyNumber(Arguments a, Scratch* /*scratch*/) {
  return a[0].is_number() ? a[0] : Value::Null();
}

// GROUPING(...) in a query without grouping sets. In other queries the planner replaces it.
Value NothingIsRolledUp(Arguments /*a*/, Scratch* /*scratch*/) {
  return Value::Integer(0);
}

constexpr Kind kAny = Kind::kNull;
constexpr Function kFunctions[] = {
    {"+", 2, 2, "m", kAny, Add},
    {"-", 2, 2, "m", kAny, Subtract},
    {"*", 2, 2, "m", kAny, Multiply},
    {"/", 2, 2, "m", Kind::kDouble, Divide},
    {"days between", 2, 2, "t", Kind::kInteger, DaysBetween},
    {"^", 2, 2, "n", Kind::kDouble, Power},
    {"width_bucket", 4, 4, "n", Kind::kInteger, WidthBucket, 0},
    {"/ of integers", 2, 2, "n", Kind::kInteger, DivideIntegers},
    {"%", 2, 2, "n", kAny, Remainder},
    {"mod", 2, 2, "n", kAny, Remainder},
    {"negate", 1, 1, "m", kAny, Negate},
    {"abs", 1, 1, "n", kAny, Absolute},
    {"round", 1, 2, "n", Kind::kDouble, Round},
    {"floor", 1, 1, "n", Kind::kDouble, MapFraction<std::floor>},
    {"ceil", 1, 1, "n", Kind::kDouble, MapFraction<std::ceil>},
    {"ceiling", 1, 1, "n", Kind::kDouble, MapFraction<std::ceil>},
    {"trunc", 1, 1, "n", Kind::kDouble, MapFraction<std::trunc>},
    {"sqrt", 1, 1, "n", Kind::kDouble, Map<std::sqrt>},
    {"exp", 1, 1, "n", Kind::kDouble, Map<std::exp>},
    {"ln", 1, 1, "n", Kind::kDouble, Map<std::log>},
    {"log", 1, 2, "n", Kind::kDouble, Logarithm},
    {"sign", 1, 1, "n", Kind::kDouble, SignOfNumber},
    {"&", 2, 2, "n", Kind::kInteger, Bitwise<std::bit_and<>>},
    {"|", 2, 2, "n", Kind::kInteger, Bitwise<std::bit_or<>>},
    {"#", 2, 2, "n", Kind::kInteger, Bitwise<std::bit_xor<>>},
    {"log10", 1, 1, "n", Kind::kDouble, Map<std::log10>},
    {"power", 2, 2, "n", Kind::kDouble, Power},
    {"pow", 2, 2, "n", Kind::kDouble, Power},
    {"greatest", 1, 8, "o", kAny, Extreme<1>, Function::kNoSubject, Function::Nulls::kTaken},
    {"least", 1, 8, "o", kAny, Extreme<-1>, Function::kNoSubject, Function::Nulls::kTaken},
    {"a condition", 1, 1, "b", Kind::kBool, Condition},
    {"a statistic", 1, 1, "n", Kind::kDouble, OnlyNumber},
    {"grouping of keys", 1, 8, "a", Kind::kInteger, NothingIsRolledUp, Function::kNoSubject,
     Function::Nulls::kTaken},
    {"::integer", 1, 1, "a", Kind::kInteger, AsInteger},
    {"::number", 1, 1, "a", Kind::kDouble, AsNumber},
    {"::text", 1, 1, "a", Kind::kText, AsText},
    {"::stored text", 1, 1, "a", Kind::kText, AsStoredText},
    {"::boolean", 1, 1, "a", Kind::kBool, AsBool},
    {"::jsonb", 1, 1, "a", kAny, AsJson},
};

absl::flat_hash_map<std::string_view, const Function*> AllFunctions() {
  absl::flat_hash_map<std::string_view, const Function*> all;
  for (const std::span<const Function> some :
       {std::span<const Function>(kFunctions), TimeFunctions(), TextFunctions(),
        CompoundFunctions(), FormatFunctions(), StageFunctions()}) {
    for (const Function& function : some) all.emplace(function.name, &function);
  }
  return all;
}

}  // namespace

std::optional<Value> ParseBool(std::string_view text) {
  if (text.size() > std::string_view("false").size()) return std::nullopt;
  const std::string word = AsciiLowered(text);
  for (const std::string_view yes : {"true", "t", "yes", "y", "on", "1"}) {
    if (word == yes) return Value::Bool(true);
  }
  for (const std::string_view no : {"false", "f", "no", "n", "off", "0"}) {
    if (word == no) return Value::Bool(false);
  }
  return std::nullopt;
}

std::optional<Value> NumberInString(const Value& value) {
  const std::string_view text = value.text;
  if (value.kind != Kind::kText || text.empty() || !IsDigit(text.back()) || HasLeadingZero(text)) {
    return std::nullopt;
  }
  // Most other strings that end with a digit are times or names.
  const bool is_date = text.size() > 4 && text[4] == '-' && IsDigit(text[3]);
  return is_date || text[0] > '9' ? std::nullopt : NumberOf(text);
}

std::optional<Value> OwnNumberOf(const Value& value) {
  const std::optional<Value> number = NumberInString(value);
  if (!number || value.text == "-0") return std::nullopt;
  if (number->kind == Kind::kInteger || !number->text.empty()) return number;
  std::array<char, 64> text;
  const auto [end, error] =
      std::to_chars(text.begin(), text.end(), number->number, std::chars_format::fixed);
  const bool is_own = error == std::errc() && std::string_view(text.begin(), end) == value.text;
  return is_own ? number : std::nullopt;
}

void EncodeAsKey(const Value& value, Bytes* out) {
  Encode(OwnNumberOf(value).value_or(value), out);
}

bool StandsForNoNumber(const Value& value) {
  return value.kind == Kind::kText && (value.text.empty() || value.text == "-");
}

bool AreMisorderedNumbers(const Value& a, const Value& b) {
  const std::optional<Value> second = NumberInString(b);
  const std::optional<Value> first = second ? NumberInString(a) : std::nullopt;
  return first && (Order(*first, *second) <=> 0) != (Order(a, b) <=> 0);
}

Kind KindTaken(char letter) {
  switch (letter) {
    case 'n':
    case 'm':
      return Kind::kDouble;
    case 's':
      return Kind::kText;
    case 't':
      return Kind::kTime;
    case 'v':
      return Kind::kInterval;
    case 'b':
      return Kind::kBool;
    case 'j':
      return Kind::kJson;
    default:
      return Kind::kNull;
  }
}

const Function* FindFunction(std::string_view name) {
  static const auto* const all =
      new absl::flat_hash_map<std::string_view, const Function*>(AllFunctions());
  const auto found = all->find(name);
  return found == all->end() ? nullptr : found->second;
}

}  // namespace carillon::sql
