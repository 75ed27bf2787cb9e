#pragma once

#include "tools/postgres/aggregates.h"
#include "tools/postgres/rows/cells.h"

// Converts values between PostgreSQL and JSON.
namespace carillon::postgres {

// Appends a value as a query parameter. Its type must satisfy IsSendable.
void AppendParameterValue(StringInfo json, Oid type, Datum value, bool is_null);

// How to convert the values of one column.
struct ColumnType {
  Oid type = InvalidOid;
  int32 modifier = -1;
  FmgrInfo input;  // the type's input function
  Oid input_argument = InvalidOid;
  const char* name = nullptr;  // null: a computed value
};
ColumnType ColumnTypeOf(Oid type, int32 modifier);

// Converts a value from a node's answer to the column's PostgreSQL type. The result is allocated in
// the current memory context. A value that the type cannot hold, such as a fraction in an integer,
// is an error.
Datum ValueOf(const Cell& cell, ColumnType* type, bool* is_null);

// The average of whole numbers from their sum and their count.
Datum AverageOf(const Cell& sum, const Cell& count, bool* is_null);

}  // namespace carillon::postgres
