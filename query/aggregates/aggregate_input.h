#pragma once

#include <string>

#include "query/aggregates/aggregate.h"
#include "query/functions/expression.h"
#include "query/functions/warnings.h"
#include "query/values/value.h"

// How aggregates read numbers in quotes, such as "12". Pure; threads: any, at once.
namespace carillon::sql {

// Whether an aggregate takes the quoted numbers of `argument` as numbers. Aggregates that can order
// strings, such as max, do so only if the events decide the argument's type.
bool WantsNumbers(AggregateKind kind, const Expression& argument);

// Whether InputOfString changes any string.
bool ConvertsStrings(AggregateKind kind, const Expression& argument);
// The input of an aggregate for the string `value` of its `argument`. A sum takes the number in
// quotes. min, max, and count(DISTINCT) take only a number that equals the string (OwnNumberOf), so
// that they return no value that no event has. Each caller of an aggregate's Add converts strings
// so.
Value InputOfString(AggregateKind kind, const Expression& argument, const Value& value);

// Whether the input `value` is a string such as "n/a". A string that spells a number is none.
bool IsNonNumericString(const Value& value);
// Whether the input `value` is a number, or a string that spells one.
bool IsNumeric(const Value& value);

// As Order, for a min or max that WantsNumbers. A string that spells a number sorts as that.
// Any other string loses against every number.
int OrderOfExtremes(const Value& a, const Value& b, bool is_max);

// The warning that a min, max, or percentile_disc has left out such strings beside numbers. It
// counts no values, because a state does not know how many strings preceded its first number.
std::string WarningOfIgnoredStrings(AggregateKind kind, const Expression& argument);

// Raises that warning for a min or max whose state is an AggregateState. One caller at a time.
class IgnoredStrings {
 public:
  void NoteInput(const Value& input) { has_string_ = has_string_ || IsNonNumericString(input); }
  // `warnings` may be null.
  void Check(AggregateKind kind, const Expression& argument, const Value& result,
             Warnings* warnings);

 private:
  bool has_string_ = false;
  bool has_warned_ = false;
};

}  // namespace carillon::sql
