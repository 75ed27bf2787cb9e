#include "query/functions/decimal_sum.h"

#include <algorithm>
#include <array>
#include <charconv>

#include <fmt/format.h>

#include "base/text/ascii.h"
#include "query/functions/functions.h"

namespace carillon::sql {
namespace {

// digits * 10^exponent
struct DecimalNumber {
  Int128 digits = 0;
  int exponent = 0;

  // False: the digits have no room for that.
  bool LowerExponentTo(int wanted) {
    constexpr Int128 kMost = Int128{1} << 120;
    for (; exponent > wanted; --exponent, digits *= 10) {
      if (digits > kMost || digits < -kMost) return false;
    }
    return true;
  }
};

DecimalNumber DecimalNumberOf(const Value& number) {
  if (number.kind == Kind::kInteger) return {.digits = number.integer};
  std::array<char, 32> text = {};  // "-1.25e+03"
  const char* const end =
      std::to_chars(text.begin(), text.end(), number.number, std::chars_format::scientific).ptr;
  DecimalNumber decimal;
  int places = -1;  // behind the point
  const char* at = text.data();
  for (; *at != 'e'; ++at) {
    if (!IsDigit(*at)) continue;
    decimal.digits = decimal.digits * 10 + (*at - '0');
    ++places;
  }
  std::from_chars(at + (at[1] == '+' ? 2 : 1), end, decimal.exponent);
  decimal.exponent -= places;
  if (number.number < 0) decimal.digits = -decimal.digits;
  return decimal;
}

}  // namespace

Value DecimalSum(const Value& a, const Value& b, int sign) {
  if (a.is_number() && b.is_number()) {
    DecimalNumber sum = DecimalNumberOf(a);
    DecimalNumber other = DecimalNumberOf(b);
    const int exponent = std::min({sum.exponent, other.exponent, 0});
    // Otherwise the sum has far more digits than a double.
    if (sum.LowerExponentTo(exponent) && other.LowerExponentTo(exponent)) {
      sum.digits += sign < 0 ? -other.digits : other.digits;
      const auto integer = static_cast<std::int64_t>(sum.digits);
      if (exponent == 0 && integer == sum.digits) return Value::Integer(integer);
      return NumberOf(fmt::format("{}e{}", sum.digits, exponent)).value_or(Value::Null());
    }
  }
  static const Function* const plus = FindFunction("+");
  static const Function* const minus = FindFunction("-");
  const Value both[] = {a, b};
  return (sign < 0 ? minus : plus)->call({both, 2}, nullptr);
}

}  // namespace carillon::sql
