#pragma once

#include "query/query.h"

// Forms of expressions that need not be computed for every row. Pure.
namespace carillon::sql {

// Bins of whole seconds: the same for all events of a second.
bool IsOfSecond(const Query& query, const Expression& expression);

// Whether a condition is true of all numbers above some bound, or below it, and of no others.
bool HasOneBound(const Expression& condition);

}  // namespace carillon::sql
