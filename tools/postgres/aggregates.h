#pragma once

#include "tools/postgres/node_sql.h"

namespace carillon::postgres {

// How a value of the result comes out of a node's answer.
enum class Shape : int {
  kValue,    // it is one cell
  kAverage,  // two cells, a sum and a count: a quotient with the digits that numeric has
};

// Appends an aggregate as nodes compute it. False: they do not, and `sql` is as it was.
bool AppendAggregate(NodeSql* sql, const Aggref* aggregate, Shape* shape);

}  // namespace carillon::postgres
