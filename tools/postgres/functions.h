#pragma once

#include "tools/postgres/node_sql.h"

namespace carillon::postgres {

// The functions and casts that nodes have too. False: not this one; then `sql` may have a rest.
bool AppendFunction(NodeSql* sql, const FuncExpr* call);

// Operators of numeric, as in floor(extract(epoch FROM time) / 300) * 300: nodes have no such type,
// but whole numbers and comparisons are the same in any. False: as above.
bool AppendNumericOperator(NodeSql* sql, const OpExpr* operation);

}  // namespace carillon::postgres
