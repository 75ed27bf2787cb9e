#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "query/stages/join.h"

// The rules of PlanJoin that need only a query or a step, and no rows. Pure.
namespace carillon::sql {

// Whether `bin` is never later than the time that it is made of, such as date_trunc.
bool IsStartOfBin(const Query& query, const Expression& bin);

std::size_t CountNodes(std::span<const Expression> expressions);

// Whether an output differs for nearly each event, so that groups would be as many as rows.
bool DiffersForEachEvent(const Query& query);

// Groups `query` by its outputs, and adds an output with the size of each group.
void CountEqualRows(Query* query);

// If only equalities link `table`, its LIMIT applies to each of its keys. Requires: Column::number
// of its `columns` is an output of its query.
TopOfGroups TopOfLinked(const JoinStep& step, std::span<const Column> columns, std::uint32_t table);

// Turns a condition such as `a - b < interval '1 s'` into `a < b + interval '1 s'`, which an index
// can use. A bound of `extract(epoch FROM a - b)`, or of its abs(), stays beside such conditions.
void BoundDifferencesOfTimes(JoinStep* step);

}  // namespace carillon::sql
