#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "query/stages/join.h"
#include "query/stages/stages.h"

// Divides a join between the nodes that store the events and the coordinating node. Pure, except
// that it runs queries through Stages.
//
// Each table gets the conditions that concern it alone. If all tables but one bucket have at most
// one row for each key, they go to the nodes as lookup tables, and the bucket may have any size.
// Otherwise the largest bucket is read last, so that the other tables can bound its times and keys.
// The nodes return its groups, or its rows if those are no fewer, and the coordinating node joins
// them (join_parts.h).
namespace carillon::sql {

// A table of FROM: a bucket, the rows of another SELECT, or the elements of a JSON array or object.
struct JoinInput {
  JoinStep step = {};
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

}  // namespace carillon::sql
