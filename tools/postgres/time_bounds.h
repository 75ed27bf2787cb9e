#pragma once

#include "tools/postgres/node_sql.h"

namespace carillon::postgres {

// `sign` compares `left` with `right`. If `left` is the day, hour, or the like of the time of
// events, this appends " AND time >= ... AND time < ...": it follows from the comparison, and tells
// nodes which seconds to read.
void AppendTimeBounds(NodeSql* sql, const Expr* left, const char* sign, Expr* right);

}  // namespace carillon::postgres
