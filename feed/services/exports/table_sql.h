#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "feed/services/exports/table_columns.h"

namespace carillon {

// The engines that TableSql knows: "duckdb", ...
std::vector<std::string> TableEngines();

struct TableAddress {
  std::string place;  // Destination::place
  std::string table;  // WindowFiles::Subject
  std::string view;   // the name that queries use
};

// The statements that define a view of an exported table in a query engine, each ending in ";\n".
// The view has the same column names as Carillon's SQL, and also `date` and `hour`. For the days
// before a column was added, it takes the column's values from the JSON in `event`. Pure.
//
// INVALID_ARGUMENT: the engine would take a character of the table's path for syntax.
// Requires: `engine` is one of TableEngines.
StatusOr<std::string> TableSql(std::string_view engine, const TableAddress& address,
                               const TableVersion& version);

}  // namespace carillon
