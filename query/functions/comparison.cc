#include "query/functions/comparison.h"

#include <algorithm>

#include "base/text/ascii.h"
#include "query/functions/functions.h"
#include "query/values/compound.h"
#include "query/values/time_text.h"

namespace carillon::sql {
namespace {

// The number, interval, or boolean that a string spells, if `kind` is one of these. Not '1' or
// 'yes' for a boolean: a field may hold numbers and strings, too.
std::optional<Value> SpelledAs(Kind kind, std::string_view text) {
  if (kind == Kind::kInteger || kind == Kind::kDouble) return NumberOf(text);
  if (kind == Kind::kInterval) return ParseInterval(text);
  if (kind != Kind::kBool || text.empty()) return std::nullopt;
  const char first = AsciiLower(text[0]);
  return first == 't' || first == 'f' ? ParseBool(text) : std::nullopt;
}

// A string in a query has no type of its own: beside a number it is the number that it spells.
std::optional<int> CompareWithLiteral(const Value& value, std::string_view literal) {
  const std::optional<Value> spelled = SpelledAs(value.kind, literal);
  return spelled && !HasLeadingZero(literal) ? Compare(value, *spelled) : std::nullopt;
}

// Of a number and a string, in either order.
std::optional<int> CompareWithQuoted(const Operand& a, const Operand& b, bool needs_own_text) {
  const auto number_of = needs_own_text ? OwnNumberOf : NumberInString;
  return Compare(number_of(a.value).value_or(a.value), number_of(b.value).value_or(b.value));
}

// Of values that do not compare. They certainly differ, unless a cast would make them equal.
bool MayBeMeantEqual(const Value& a, const Value& b) {
  if (a.kind == Kind::kJson || b.kind == Kind::kJson || a.kind == Kind::kTime ||
      b.kind == Kind::kTime) {
    return true;
  }
  if (a.kind != Kind::kText) return b.kind != Kind::kText || MayBeMeantEqual(b, a);
  const std::optional<Value> spelled =
      b.kind == Kind::kBool ? ParseBool(a.text) : SpelledAs(b.kind, a.text);
  return spelled && (b.kind == Kind::kInterval || Compare(*spelled, b) == 0);
}

// The time of `other` as `side` sees it: beside a date, a literal is a date. Only a bare field is
// known to be a date, since an expression may have times of day in other rows.
std::int64_t TimeBeside(const Operand& side, const Operand& other, std::int64_t time,
                        Warnings* warnings) {
  if (!side.may_be_date() || !other.is_date_literal() || other.of.kind != Kind::kText) return time;
  const std::int64_t date = TimeOfText(other.value.text.substr(0, kDateBytes)).value_or(time);
  if (side.of.op == Op::kSlot && side.value.kind == Kind::kText) return date;
  if (warnings != nullptr && side.time() && (*side.time() <=> date) != (*side.time() <=> time)) {
    warnings->Add(
        "a date from a field is compared with a time of day, which PostgreSQL ignores "
        "beside a date; write ::date or ::timestamptz",
        1);
  }
  return time;
}

// The string "infinity" ends an open interval. It equals no time, because keys have its hash.
std::optional<std::int64_t> ComparedTime(const Operand& one, bool for_equality) {
  const std::optional<std::int64_t> time = one.time();
  if (time || for_equality || one.value.kind != Kind::kText) return time;
  return TimeOfInfinity(one.value.text);
}

bool IsJsonOperand(const Operand& one) {
  return one.value.kind == Kind::kJson ||
         (one.is_literal() && (one.value.text.starts_with('{') || one.value.text.starts_with('[')));
}

int CompareJson(const Operand& a, const Operand& b, bool for_equality, Warnings* warnings) {
  const int order = a.value.text.compare(b.value.text);
  if (order == 0 || CanonicalJson(a.value.text) == CanonicalJson(b.value.text)) return 0;
  if (!for_equality && warnings != nullptr && !a.of.element) warnings->Add(kOrderOfJson, 1);
  return order;
}

// Of values that do not compare: counts the one that the user should convert.
void CountIncomparable(const Operand& a, const Operand& b, bool for_equality, Warnings* warnings) {
  const bool has_name = !b.of.is_constant() && &b.of != &AnyField();
  bool blames_b = a.of.is_constant() || (a.of.kind != Kind::kNull && has_name);
  // As strings, numbers would be in another order.
  if (!for_equality && has_name && !a.of.is_constant()) {
    if (a.value.is_number() && b.value.kind == Kind::kText) blames_b = true;
    if (b.value.is_number() && a.value.kind == Kind::kText) blames_b = false;
  }
  const Operand& blamed = blames_b ? b : a;
  const Operand& other = blames_b ? a : b;
  const bool wants_time = other.is_literal() && other.of.as_time && blamed.value.is_number();
  CountMismatch(warnings, {.problem = Mismatch::Problem::kComparison,
                           .operand = &blamed.of,
                           .has = blamed.value.kind,
                           .wants = wants_time ? Kind::kTime : other.value.kind,
                           .shape = ShapeOf(blamed.value),
                           .literal = other.is_literal() ? &other.of : nullptr,
                           .is_equality = for_equality});
}

// Of two strings that are ordered. A cast or a function shows that a string is meant.
void CheckNumberOrder(const Operand& a, const Operand& b, Warnings* warnings) {
  const auto is_field = [](const Operand& one) {
    return one.of.kind == Kind::kNull && !one.of.is_constant();
  };
  const Operand& field = is_field(a) ? a : b;
  const Operand& other = is_field(a) ? b : a;
  if (is_field(field) && (is_field(other) || other.is_literal()) &&
      AreMisorderedNumbers(field.value, other.value)) {
    CountMismatch(warnings, {.problem = Mismatch::Problem::kNumberOrder, .operand = &field.of});
  }
}

}  // namespace

const Expression& AnyField() {
  static const auto* const field = new Expression(Expression::Slot(0, Kind::kNull));
  return *field;
}

void CountMismatch(Warnings* warnings, Mismatch mismatch) {
  if (warnings == nullptr) return;
  if (mismatch.has == Kind::kInteger) mismatch.has = Kind::kDouble;
  if (mismatch.wants == Kind::kInteger) mismatch.wants = Kind::kDouble;
  warnings->Count(mismatch);
}

std::optional<int> CompareOperands(const Operand& a, const Operand& b, bool for_equality,
                                   Warnings* warnings) {
  const bool are_texts = a.value.kind == Kind::kText && b.value.kind == Kind::kText;
  const bool has_time = (a.value.kind == Kind::kTime) != (b.value.kind == Kind::kTime);
  if (has_time || (are_texts && a.may_be_time() && b.may_be_time())) {
    const std::optional<std::int64_t> first = ComparedTime(a, for_equality);
    const std::optional<std::int64_t> second = first ? ComparedTime(b, for_equality) : std::nullopt;
    if (second) {
      return Compare(Value::Time(TimeBeside(b, a, *first, warnings)),
                     Value::Time(TimeBeside(a, b, *second, warnings)));
    }
    if (!for_equality && are_texts && (a.is_date_literal() || b.is_date_literal())) {
      CountMismatch(warnings, {.problem = Mismatch::Problem::kComparison,
                               .operand = a.is_literal() ? &b.of : &a.of,
                               .operation = {},
                               .has = Kind::kText,
                               .wants = Kind::kTime});
      return std::nullopt;
    }
  }
  if (!are_texts && IsJsonOperand(a) && IsJsonOperand(b)) {
    return CompareJson(a, b, for_equality, warnings);
  }
  if (are_texts && !for_equality) CheckNumberOrder(a, b, warnings);
  std::optional<int> order = Compare(a.value, b.value);
  if (order || a.value.is_null() || b.value.is_null()) return order;
  const QuotedNumbers rule = std::max(a.of.quoted_numbers, b.of.quoted_numbers);
  const bool has_number = a.value.is_number() || b.value.is_number();
  const bool needs_own_text = has_number && for_equality && rule == QuotedNumbers::kOwnText;
  if (has_number && rule != QuotedNumbers::kNone &&
      (order = CompareWithQuoted(a, b, needs_own_text))) {
    return order;
  }
  if (!needs_own_text) {
    if (b.is_literal()) order = CompareWithLiteral(a.value, b.value.text);
    if (a.is_literal() && (order = CompareWithLiteral(b.value, a.value.text))) order = -*order;
  }
  const bool names_time = a.of.as_time || b.of.as_time;
  if (!order && (!for_equality || names_time || MayBeMeantEqual(a.value, b.value))) {
    CountIncomparable(a, b, for_equality, warnings);
  }
  return order;
}

}  // namespace carillon::sql
