#include "query/values/json_number.h"

#include <algorithm>
#include <charconv>

#include <fmt/ranges.h>

#include "base/text/ascii.h"
#include "base/text/json_escapes.h"
#include "query/values/dotted_name.h"
#include "query/values/json_scanner.h"

namespace carillon::sql {
namespace {

// digits * 10^exponent
struct ScientificNumber {
  bool is_negative = false;
  std::string digits;  // without zeros at either end; empty: the number is zero
  std::int64_t exponent = 0;

  // The number of digits before the point; 0 or less: the magnitude is below 1.
  std::int64_t places() const { return digits.empty() ? 0 : std::ssize(digits) + exponent; }
};

std::optional<ScientificNumber> ParseScientific(std::string_view text) {
  const auto take = [&text](char c) {
    const bool is_next = text.starts_with(c);
    if (is_next) text.remove_prefix(1);
    return is_next;
  };
  const auto take_digits = [&text] {
    const std::string_view digits(text.begin(), std::ranges::find_if_not(text, IsDigit));
    text.remove_prefix(digits.size());
    return digits;
  };
  ScientificNumber number;
  number.is_negative = take('-');
  number.digits = take_digits();
  if (number.digits.empty()) return std::nullopt;
  if (take('.')) {
    const std::string_view fraction = take_digits();
    if (fraction.empty()) return std::nullopt;
    number.digits += fraction;
    number.exponent = -std::ssize(fraction);
  }
  if (take('e') || take('E')) {
    constexpr std::int64_t kMaxPower = std::int64_t{1} << 40;  // more than any event has digits
    const bool is_negative = !take('+') && take('-');
    const std::string_view digits = take_digits();
    if (digits.empty()) return std::nullopt;
    std::int64_t power = 0;
    for (const char digit : digits) power = std::min(power * 10 + (digit - '0'), kMaxPower);
    number.exponent += is_negative ? -power : power;
  }
  if (!text.empty()) return std::nullopt;
  for (; number.digits.ends_with('0'); ++number.exponent) number.digits.pop_back();
  number.digits.erase(0, number.digits.find_first_not_of('0'));
  return number;
}

// Moves to the value of the first member named `part`, or to the element with that index.
bool EnterPart(JsonScanner* json, const std::string& part) {
  const bool is_object = json->Take('{');
  if (!is_object && !json->Take('[')) return false;
  std::string name;
  for (std::size_t index = 0;; ++index) {
    if (is_object) {
      std::string_view written;
      bool has_escapes = false;
      if (!json->TakeString(&written, &has_escapes) || !json->Take(':')) return false;
      name.clear();
      AppendUnescaped(written, &name);
    } else {
      name = std::to_string(index);
    }
    if (name == part) return true;
    if (!json->Skip() || !json->Take(',')) return false;
  }
}

}  // namespace

std::optional<Value> NumberBeyondDouble(std::string_view text) {
  const std::optional<ScientificNumber> number = ParseScientific(text);
  if (!number) return std::nullopt;
  return number->places() > 0 ? Value::Null() : Value::Double(0);
}

std::string OverflowWarning(std::span<const std::string> path) {
  const std::string field = path.empty() ? "a value" : fmt::format("{}", fmt::join(path, "."));
  return field + " is a number beyond the range of a double, and is read as null";
}

std::optional<std::int64_t> ExactIntegerOf(std::string_view text) {
  constexpr std::int64_t kMaxPlaces = 19;
  const std::optional<ScientificNumber> number = ParseScientific(text);
  if (!number) return std::nullopt;
  if (number->digits.empty()) return 0;
  if (number->exponent < 0 || number->places() > kMaxPlaces) return std::nullopt;
  std::string whole = (number->is_negative ? "-" : "") + number->digits;
  whole.append(static_cast<std::size_t>(number->exponent), '0');
  std::int64_t integer = 0;
  const auto read = std::from_chars(whole.data(), whole.data() + whole.size(), integer);
  return read.ec == std::errc() ? std::optional(integer) : std::nullopt;
}

std::string_view SpellingOfNumber(std::string_view event, std::span<const std::string> path) {
  JsonScanner json(event, event.size());
  const auto enter = [&json](const std::string& part) { return EnterPart(&json, part); };
  if (std::ranges::all_of(path, enter) && json.Peek() != 'n') return json.TakeWord();
  return DottedName(path, false).FindIn(event);
}

}  // namespace carillon::sql
