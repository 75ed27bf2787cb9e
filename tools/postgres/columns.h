#pragma once

#include "tools/postgres/pg.h"

namespace carillon::postgres {

// Appends what a column is in the SQL of nodes: time, "event"."page"::text. A value that its type
// does not hold is null there, so that conditions and rows agree.
void AppendColumn(StringInfo sql, Oid table, AttrNumber column);

// Whether it is the time of events: what a scan can be sorted by.
bool IsTime(Oid table, AttrNumber column);
// Whether it is the whole event.
bool IsEvent(Oid table, AttrNumber column);

// A name in quotes.
void AppendName(StringInfo sql, const char* name);

}  // namespace carillon::postgres
