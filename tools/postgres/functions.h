#pragma once

#include "tools/postgres/node_sql.h"

namespace carillon::postgres {

// The functions and casts that nodes have too. False: not this one; then `sql` may have a rest.
bool AppendFunction(NodeSql* sql, const FuncExpr* call);

// Operators beyond comparisons and arithmetic within one type: a time and an interval, #>>, and
// numeric, as in floor(extract(epoch FROM time) / 300) * 300. Nodes have no numeric, but whole
// numbers and comparisons are the same in any type. False: as above.
bool AppendMixedOperator(NodeSql* sql, const OpExpr* operation);

// ILIKE and NOT ILIKE with a constant pattern. False: as above.
bool AppendCaselessLike(NodeSql* sql, const OpExpr* operation);

}  // namespace carillon::postgres
