#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "query/plan/query.h"

// An event type as a table. A name in FROM that is no bucket or view stands for the types of that
// name which the bucket `events` has at any time. Pure.
namespace carillon::sql {

inline constexpr char kBucketOfEvents[] = "events";
// Stored counts answer it.
inline constexpr char kListTypesSql[] = "SELECT DISTINCT type FROM events WHERE epoch >= 0";

struct TypeTable {
  std::string name;
  std::string bucket;
  std::vector<std::string> types;
};

// Returns the types that are called `name`, exactly or as an unquoted SQL name (PlainName).
// `all_types` is the result of kListTypesSql. nullopt: there is none.
std::optional<TypeTable> TypeTableOf(const std::string& name,
                                     std::span<const std::vector<Value>> all_types);

// Builds the condition `type IN (...)` that selects the events of `table`. `type` reads that
// column.
Expression ConditionOfTypeTable(const TypeTable& table, Expression type);
// Returns the table whose ConditionOfTypeTable `source` has. nullopt: `source` reads a bucket, also
// if its SQL has a condition on `type`.
std::optional<TypeTable> TypeTableIn(const Query& source);

// Returns `select` behind a WITH clause that defines `table`, so that it means the same wherever
// and whenever it runs. The result has a syntax error if `select` has a WITH clause of its own.
std::string WithTypeTableDefined(const TypeTable& table, std::string_view select);

}  // namespace carillon::sql
