#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "query/stages/join.h"
#include "query/stages/stages.h"
#include "query/values/lookup_table.h"

// Divides a join between the nodes that store the events and the coordinating node. Pure, except
// that it runs queries through Stages.
//
// Each table gets the conditions that concern it alone. If all tables but one bucket have at most
// one row for each key, they go to the nodes as lookup tables, and the bucket may have any size.
// Otherwise the nodes return the bucket's distinct values with their counts, or its rows if the
// query does not group, and the coordinating node joins them.
namespace carillon::sql {

// A table of FROM: a bucket, the rows of another SELECT, or the elements of a JSON array or object.
struct JoinInput {
  JoinStep step = {};  // without rows
  std::string bucket = {};
  TimeRange times = {};                  // of the bucket's events
  std::vector<Expression> filters = {};  // on its rows, before the join
  std::shared_ptr<Relation> relation = {};
};

// Whether an outer join may fill the columns of `inputs[table]` with nulls.
bool IsNullable(std::span<const JoinInput> inputs, std::size_t table);

inline constexpr std::size_t kMaxJoinedTables = 16;

// Plans the join of `inputs`, and returns the relation that yields the rows of `query` over it. In
// each column of `query`, Column::table is an index into `inputs`.
StatusOr<Relation> PlanJoin(Query query, std::vector<JoinInput> inputs, Stages* stages);

// Builds a lookup table from `columns` of `rows`; the first `keys` of these columns are its key. It
// leaves out rows with a null key. Null: it would exceed LookupTable::kMaxBytes.
std::shared_ptr<const LookupTable> LookupTableOf(const Result& rows,
                                                 std::span<const std::uint32_t> columns,
                                                 std::size_t keys);
// Builds an expression that finds the row with `keys` in `table`, and yields its value in `column`.
// The expression has the same type as `like`.
Expression LookupOf(std::shared_ptr<const LookupTable> table, std::vector<Expression> keys,
                    std::uint32_t column, const Expression& like);
// Builds an expression that tests whether the lookup table has a row with the key values `keys`.
// Requires: `keys` is not empty.
Expression HasKeys(std::shared_ptr<const LookupTable> table, std::vector<Expression> keys);

}  // namespace carillon::sql
