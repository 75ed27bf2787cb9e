#pragma once

#include <pg_query.h>

#include <cstddef>
#include <string>

namespace carillon::sql {

inline constexpr std::size_t kMaxSqlBytes = 256 << 10;

// Owns what PostgreSQL's parser returns for `sql`: a tree in JSON, or an error.
struct ParseTree {
  explicit ParseTree(const std::string& sql) : result(pg_query_parse(sql.c_str())) {}
  ~ParseTree() { pg_query_free_parse_result(result); }
  ParseTree(const ParseTree&) = delete;
  ParseTree& operator=(const ParseTree&) = delete;
  PgQueryParseResult result;
};

}  // namespace carillon::sql
