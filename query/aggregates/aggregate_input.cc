#include "query/aggregates/aggregate_input.h"

#include <optional>

#include "query/functions/functions.h"

namespace carillon::sql {
namespace {

// "09" and "9.50" equal no number, but must come before "10", which does.
Value SpelledAsNumber(const Value& value) {
  const bool is_padded = value.kind == Kind::kText && HasLeadingZero(value.text);
  return (is_padded ? NumberOf(value.text) : NumberInString(value)).value_or(value);
}

// "" and "-", which logs write for a missing value, lose against other strings too.
int TierForMax(const Value& value) {
  if (StandsForNoNumber(value)) return 0;
  if (value.kind == Kind::kBool) return 1;
  return IsNonNumericString(value) ? 2 : 3;
}

}  // namespace

bool WantsNumbers(AggregateKind kind, const Expression& argument) {
  if (argument.quoted_numbers == QuotedNumbers::kNone) return false;
  switch (kind) {
    case AggregateKind::kSum:
    case AggregateKind::kAverage:
    case AggregateKind::kVariance:
    case AggregateKind::kDeviation:
    case AggregateKind::kPopulationVariance:
    case AggregateKind::kPopulationDeviation:
    case AggregateKind::kQuantile:
    case AggregateKind::kExactQuantiles:
    case AggregateKind::kDistinctSum:
    case AggregateKind::kDistinctAverage:
      return true;
    case AggregateKind::kMin:
    case AggregateKind::kMax:
    case AggregateKind::kDiscreteQuantile:
      return argument.kind == Kind::kNull;
    case AggregateKind::kCount:
    case AggregateKind::kDistinct:
    case AggregateKind::kSketchedDistinct:
    case AggregateKind::kMode:
    case AggregateKind::kFieldTypes:
    // The argument of the following is a packed row.
    case AggregateKind::kFirst:
    case AggregateKind::kCorrelation:
    case AggregateKind::kCovariance:
    case AggregateKind::kPopulationCovariance:
    case AggregateKind::kSlope:
    case AggregateKind::kIntercept:
    case AggregateKind::kArray:
    case AggregateKind::kJoined:
      break;
  }
  return false;
}

bool ConvertsStrings(AggregateKind kind, const Expression& argument) {
  // Not the estimate of that count: views have stored its hashes of strings.
  const bool counts_values = kind == AggregateKind::kDistinct && argument.kind == Kind::kNull &&
                             argument.quoted_numbers == QuotedNumbers::kOwnText;
  return counts_values || WantsNumbers(kind, argument);
}

Value InputOfString(AggregateKind kind, const Expression& argument, const Value& value) {
  if (!ConvertsStrings(kind, argument)) return value;
  if (kind == AggregateKind::kMin || kind == AggregateKind::kMax ||
      kind == AggregateKind::kDistinct) {
    return OwnNumberOf(value).value_or(value);
  }
  if (const std::optional<Value> number = NumberInString(value)) return *number;
  return kind == AggregateKind::kDiscreteQuantile ? SpelledAsNumber(value) : value;
}

bool IsNonNumericString(const Value& value) {
  return value.kind == Kind::kText && !IsNumeric(value);
}

bool IsNumeric(const Value& value) {
  return SpelledAsNumber(value).is_number();
}

int OrderOfExtremes(const Value& a, const Value& b, bool is_max) {
  if (a.kind != Kind::kText && b.kind != Kind::kText) return Order(a, b);
  if (const int tiers = is_max ? TierForMax(a) - TierForMax(b) : 0; tiers != 0) return tiers;
  const int order = Order(SpelledAsNumber(a), SpelledAsNumber(b));
  return order != 0 ? order : Order(a, b);
}

std::string WarningOfIgnoredStrings(AggregateKind kind, const Expression& argument) {
  const std::string_view extreme = kind == AggregateKind::kMin ? "min" : "max";
  return SentenceOf(
      {.operand = &argument,
       .operation = kind == AggregateKind::kDiscreteQuantile ? "a percentile" : extreme,
       .has = Kind::kText,
       .wants = Kind::kDouble});
}

void IgnoredStrings::Check(AggregateKind kind, const Expression& argument, const Value& result,
                           Warnings* warnings) {
  if (!has_string_ || has_warned_ || warnings == nullptr || !IsNumeric(result)) return;
  if (kind != AggregateKind::kMin && kind != AggregateKind::kMax) return;
  if (!WantsNumbers(kind, argument)) return;
  warnings->Add(WarningOfIgnoredStrings(kind, argument));
  has_warned_ = true;
}

}  // namespace carillon::sql
