#pragma once

#include "tools/postgres/pg.h"

// What nodes can compute of a query: expressions of PostgreSQL as SQL of nodes, if both mean the
// same by them. Whatever is not translated here is computed by PostgreSQL over fetched rows.
namespace carillon::postgres {

// SQL that is being written. What does not depend on the table is a parameter: PostgreSQL computes
// it when the query begins.
struct NodeSql {
  StringInfoData text;
  List* parameters = NIL;  // expressions; the first is $1
  Index relation = 0;      // of the query's range table
  Oid table = InvalidOid;
};

NodeSql NewNodeSql(Index relation, Oid table);

// False: nodes cannot compute `expression`, and `sql` is as it was.
bool AppendExpression(NodeSql* sql, Expr* expression);

// Whether a parameter of this type can be sent (parameters.h).
bool IsSendable(Oid type);

// Whether nodes sort texts as this collation does: byte by byte.
bool IsBytewise(Oid collation);

}  // namespace carillon::postgres
