#pragma once

#include "tools/postgres/node_sql.h"

namespace carillon::postgres {

// For the comparison `left sign right`, where `left` truncates the event time to a day, an hour, or
// the like, appends the implied bounds " AND time >= ... AND time < ...". They tell the nodes which
// seconds to read.
void AppendTimeBounds(NodeSql* sql, const Expr* left, const char* sign, Expr* right);

}  // namespace carillon::postgres
