#pragma once

#include "tools/postgres/aggregates.h"
#include "tools/postgres/rows/cells.h"

// Values between PostgreSQL and JSON.
namespace carillon::postgres {

// Appends a value of a type that IsSendable, as the parameter of a question.
void AppendParameterValue(StringInfo json, Oid type, Datum value, bool is_null);

// How the values of one column are made.
struct ColumnType {
  Oid type = InvalidOid;
  int32 modifier = -1;
  FmgrInfo input;  // of its text
  Oid input_argument = InvalidOid;
};
ColumnType ColumnTypeOf(Oid type, int32 modifier);

// Memory of the result is that of the current context. What the type does not hold is null.
Datum ValueOf(const Cell& cell, ColumnType* type, bool* is_null);

// The average of whole numbers from their sum and their count.
Datum AverageOf(const Cell& sum, const Cell& count, bool* is_null);

}  // namespace carillon::postgres
