#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "query/plan/query.h"

// Rewrites that the planner applies to a parsed query, such as dropping unused columns. Pure.
namespace carillon::sql {

// Splits `condition` at each AND, and appends the operands to `out`: `a AND b AND c` gives three.
void AppendConjuncts(Expression condition, std::vector<Expression>* out);

// Returns the expressions of `query` that are evaluated on each input row, and not on each group.
std::vector<Expression*> ReadersOfColumns(Query* query);

// Calls `replace` on `expression` and its subexpressions, from the top down. `replace` may rewrite
// a subexpression in place and return true; the arguments of that one are then not visited.
void ReplaceParts(Expression* expression, const std::function<bool(Expression*)>& replace);

// Makes `expression` an output, unless an equal one is there, and returns the output's number.
std::uint32_t AddOutput(const Expression& expression, std::vector<Output>* outputs);

// Pushes the time conditions of the outer query `reader` down into its subquery `inner`. Returns a
// copy of `inner` with a narrower time range, or `inner` itself if nothing can be narrowed.
std::shared_ptr<const Query> NarrowedInner(const Query& reader, std::shared_ptr<const Query> inner);

// Drops the columns that nothing reads.
void DropUnusedColumns(Query* query);

// The last planning step for a query over a bucket, or over a subquery that has not run yet. It
// drops unused columns. For a query over a bucket, it also turns conditions on time into
// Query::times, and moves the conditions that need only a chunk's key to the end of
// Query::conditions.
void Finalize(Query* query);

}  // namespace carillon::sql
