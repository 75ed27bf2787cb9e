#pragma once

#include "tools/postgres/pg.h"

// Translates PostgreSQL expressions into the nodes' SQL if they mean the same in both. PostgreSQL
// evaluates all other expressions on the fetched rows.
namespace carillon::postgres {

// SQL under construction. An expression that does not depend on the table becomes a parameter,
// which PostgreSQL evaluates when the query begins.
struct NodeSql {
  StringInfoData text;
  List* parameters = NIL;  // expressions; the first is $1
  Index relation = 0;      // of the query's range table
  Oid table = InvalidOid;
};

NodeSql NewNodeSql(Index relation, Oid table);

// False: nodes cannot compute `expression`, and `sql` is as it was.
bool AppendExpression(NodeSql* sql, Expr* expression);

// Whether a value of this PostgreSQL type can be sent to a node as a query parameter (values.h).
bool IsSendable(Oid type);

// Whether nodes sort texts as this collation does: byte by byte.
bool IsBytewise(Oid collation);

}  // namespace carillon::postgres
