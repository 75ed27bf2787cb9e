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

// The statements that define a view of a table in an engine, each ending in ";\n". The view has the
// names of Carillon's SQL, and `date` and `hour`. For the days before a column was added, it takes
// the column's values from `event`. Pure.
//
// INVALID_ARGUMENT: the engine would take a character of the place for syntax.
// Requires: `engine` is one of TableEngines.
StatusOr<std::string> TableSql(std::string_view engine, const TableAddress& address,
                               const TableVersion& version);

}  // namespace carillon
