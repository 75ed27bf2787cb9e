#pragma once

#include "query/values/value.h"

namespace carillon::sql {

// `a + b`, or `a - b` if `sign` is negative, as PostgreSQL's numeric computes it. A double stands
// for the shortest decimal number that spells it, so 0.1 + 0.2 is 0.3. The exact sum is rounded
// once, unless it is an integer of 64 bits. Times and intervals are added as usual. Null: the types
// cannot be added. Pure.
Value DecimalSum(const Value& a, const Value& b, int sign);

}  // namespace carillon::sql
