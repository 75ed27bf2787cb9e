#pragma once

#include "tools/postgres/pg.h"

namespace carillon::postgres {

// Appends the expression that reads a column in the nodes' SQL, such as time or
// "event"."page"::text. The cast turns a value of another type into null, with a warning. It
// rounds nothing, so the nodes compute with the fractions in an integer column; ValueOf refuses a
// result that does not fit.
void AppendColumn(StringInfo sql, Oid table, AttrNumber column);

// Whether the column is the time of events, by which a scan can be sorted.
bool IsTime(Oid table, AttrNumber column);
// Whether the column is the second of events.
bool IsEpoch(Oid table, AttrNumber column);
// Whether the column is the whole event.
bool IsEvent(Oid table, AttrNumber column);

// Appends a quoted identifier.
void AppendName(StringInfo sql, const char* name);

}  // namespace carillon::postgres
