#pragma once

#include "query/plan/query.h"

// Forms of expressions that need not be computed for every row. Pure.
namespace carillon::sql {

// Whether `expression` reads `time` only through functions that drop the fraction of a second, as
// date_trunc('minute', time) and extract(hour FROM time) do.
bool IgnoresFractions(const Query& query, const Expression& expression);

}  // namespace carillon::sql
