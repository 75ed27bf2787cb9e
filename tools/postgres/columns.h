#pragma once

#include "tools/postgres/pg.h"

namespace carillon::postgres {

// Appends the expression that reads a column in the nodes' SQL, such as time or
// "event"."page"::text. The cast turns a value that does not fit the column's type into null, so a
// condition on a node sees the same value as PostgreSQL gets in the row.
void AppendColumn(StringInfo sql, Oid table, AttrNumber column);

// Whether the column is the time of events, by which a scan can be sorted.
bool IsTime(Oid table, AttrNumber column);
// Whether the column is the whole event.
bool IsEvent(Oid table, AttrNumber column);

// Appends a quoted identifier.
void AppendName(StringInfo sql, const char* name);

}  // namespace carillon::postgres
