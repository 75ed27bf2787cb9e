#pragma once

#include "tools/postgres/node_sql.h"

namespace carillon::postgres {

// How the value of an aggregate is computed from the columns that a node returns for it.
enum class Shape : int {
  kValue,    // it is one cell
  kAverage,  // two cells, a sum and a count, divided with the precision of numeric
};

// Appends an aggregate in the nodes' SQL. False: nodes cannot compute it, and `sql` is unchanged.
bool AppendAggregate(NodeSql* sql, const Aggref* aggregate, Shape* shape);

}  // namespace carillon::postgres
