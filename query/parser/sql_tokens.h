#pragma once

#include <cstddef>
#include <string>
#include <vector>

namespace carillon::sql {

// A keyword, name, literal, operator, or comment, as the bytes [begin, end) of the SQL.
struct SqlToken {
  std::size_t begin = 0;
  std::size_t end = 0;
  bool is_name = false;
};

// Splits `sql` by PostgreSQL's scanner. Empty: the scanner refuses it. Pure.
std::vector<SqlToken> TokensOf(const std::string& sql);

}  // namespace carillon::sql
