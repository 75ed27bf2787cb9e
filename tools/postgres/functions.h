#pragma once

#include "tools/postgres/node_sql.h"

namespace carillon::postgres {

// Appends a function or cast that nodes also have. False: they lack it, and `sql` may be left with
// partial output.
bool AppendFunction(NodeSql* sql, const FuncExpr* call);

// Appends one of these operators to the SQL for the nodes: a time plus or minus an interval, #>>,
// or an operator on `numeric`, as in floor(extract(epoch FROM time) / 300) * 300. Nodes have no
// numeric type, so of those operators only the ones whose results do not depend on the type are
// translated: comparisons, and +, -, and * of whole numbers. Returns false if nodes cannot compute
// the operator; `sql` may then have partial output.
bool AppendMixedOperator(NodeSql* sql, const OpExpr* operation);

// Appends ILIKE or NOT ILIKE with a constant pattern. Returns false if nodes cannot compute it;
// `sql` may then have partial output.
bool AppendCaselessLike(NodeSql* sql, const OpExpr* operation);

}  // namespace carillon::postgres
