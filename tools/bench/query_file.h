#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

// Parses the SQL file of `carillon bench query --queries`, and adapts its queries to each of the
// compared databases. Pure.
namespace carillon {

// The statements of a file, each on one line, without comments and semicolons.
std::vector<std::string> SplitQueries(std::string_view text);

// Adds a condition that is always true and reads no field to each `FROM table`, so that Carillon
// finds no cached result. INVALID_ARGUMENT: the query has no such FROM.
StatusOr<std::string> VaryQuery(std::string_view sql, std::string_view table,
                                std::uint64_t variation);

// Rewrites the fields in `sql` as typed paths into ClickHouse's JSON column `event`, the form that
// ClickHouse reads fastest: URL becomes event.URL.:`String`. `types` maps field names to types.
std::string WithTypedPaths(std::string_view sql, const std::map<std::string, std::string>& types);

}  // namespace carillon
