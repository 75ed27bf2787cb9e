#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/model/bucket.h"
#include "base/status.h"
#include "query/plan/query.h"

// An event type as a table. A name in FROM that is no view and no user's bucket stands for the
// types of that name which the bucket `events` has at any time. Pure.
namespace carillon::sql {

inline constexpr char kBucketOfEvents[] = "events";
// Stored counts answer it.
inline constexpr char kListTypesSql[] = "SELECT DISTINCT type FROM events WHERE epoch >= 0";

struct TypeTable {
  std::string name;
  std::string bucket;
  std::vector<std::string> types;
};

// A name in FROM that no WITH clause defines.
struct TableName {
  std::string name;
  bool is_view = false;
  bool is_qualified = false;  // written as bucket.NAME, which no type takes from a bucket or view
};
// Returns the event types that a name stands for; nullopt: a view, a bucket, or nothing.
using FindTypes = std::function<StatusOr<std::optional<TypeTable>>(const TableName& from)>;

// How the node's own queries, such as those of alerts, resolve names. The defaults are a user's.
struct NameRules {
  // Names that stand for types even without events, and even if a bucket or a view has the name.
  std::vector<std::string> known_types = {};
  std::vector<std::string> known_buckets = {};  // names that never stand for types
  bool prefers_buckets = false;                 // other names are read as bucket.NAME
  bool takes_unknown_as_type = false;           // with a warning, instead of NOT_FOUND
  // Whether a warning may reveal a type that a bucket hides. nullopt: if the caller may read it.
  std::optional<bool> may_see_types = {};
  // If set, is called for each name that stands for a type. An error ends the query.
  std::function<Status(const std::string& name)> on_type = {};
  // If set, also gets each warning about a name in FROM.
  std::function<void(const std::string& warning)> on_warning = {};
};

// Whether an event type takes its name from this bucket. The cluster creates its system buckets at
// any time, which must not change the meaning of a query.
bool YieldsToType(std::string_view name, const BucketProperties& bucket);

// Returns the types in `rows`, the result of kListTypesSql.
std::vector<std::string> TypesIn(std::span<const std::vector<Value>> rows);
// Returns the types that are called `name`, exactly or as an unquoted SQL name (PlainName).
// nullopt: there is none.
std::optional<TypeTable> TypeTableOf(const std::string& name,
                                     std::span<const std::string> all_types);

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
