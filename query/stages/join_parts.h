#pragma once

#include <memory>
#include <vector>

#include "query/stages/join.h"
#include "query/stages/spool.h"

// Divides a join into parts. Pure, but for the callbacks.
//
// Large tables that equalities connect are divided by that key. A single large table needs no key:
// each of its parts is joined as it arrives. The other tables are in memory as a whole.
namespace carillon::sql {

struct JoinedTable {
  JoinStep step;
  // Null with JoinStep::members or aggregates. If it is not loaded, it counts as large.
  std::shared_ptr<Spool> rows;
};

// Returns the joined rows, which have a value for each of `columns`. Column::table and
// Column::number say where it comes from. Requires: only a grouping SELECT reads the stream if a
// table has JoinStep::is_counted.
RowStream JoinOf(PartRunner* runner, std::vector<Column> columns, std::vector<JoinedTable> tables);

}  // namespace carillon::sql
