#pragma once

#include "tools/postgres/node_sql.h"

namespace carillon::postgres {

// Appends a function or cast that nodes also have. False: they lack it, and `sql` may be left with
// partial output.
bool AppendFunction(NodeSql* sql, const FuncExpr* call);

// Appends an operator other than comparisons and arithmetic within one type: a time with an
// interval, #>>, and numeric, as in floor(extract(epoch FROM time) / 300) * 300. Nodes have no
// numeric, but integers and comparisons are the same in any type. Returns false if nodes cannot
// compute it; `sql` may then have partial output.
bool AppendMixedOperator(NodeSql* sql, const OpExpr* operation);

// Appends ILIKE or NOT ILIKE with a constant pattern. Returns false if nodes cannot compute it;
// `sql` may then have partial output.
bool AppendCaselessLike(NodeSql* sql, const OpExpr* operation);

}  // namespace carillon::postgres
