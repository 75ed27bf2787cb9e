#pragma once

#include "query/events/scan.h"
#include "query/parser/sql.h"
#include "query/plan/query.h"
#include "query/result/partial.h"

// The steps from a query's SQL to its result:
//
//   ParseSql -> Query -> SourceOf: the innermost SELECT, over a bucket
//            each node: Partial + Scan over its chunks -> Encode
//      the coordinator: Partial::Merge of all -> Finish -> Result
namespace carillon::sql {

// The SELECT that reads events: `query`, or the innermost in its FROM.
const Query& SourceOf(const Query& query);

// Of the nested SELECTs in `query`, returns the second innermost: the one whose FROM is the SELECT
// that reads events (SourceOf). Requires: `query` has a subquery in FROM.
const Query& ReaderOf(const Query& query);

// `reader` is a query with a subquery in FROM. Returns a flag for each output column of that
// subquery: whether `reader` uses the column.
std::vector<bool> OutputsReadBy(const Query& reader);

// Cached rows of a query's innermost SELECT, for the GROUP BY groups that are already complete.
// Finish uses them so that these groups are not computed again.
struct Finished {
  std::vector<ByteSpan> rows;  // EncodeRows
  ByteSpan grouped;            // Partial::Encode of ReaderOf(query) over further cached rows
};

// Computes the result of `query` from `source`, the merged partial results of its innermost SELECT.
// `finished` has cached rows of that SELECT, and applies only if `query` has a subquery in FROM.
// Errors: those of Partial, such as the memory limit.
StatusOr<Result> Finish(const Query& query, const Partial& source, const Limits& limits = {},
                        const Finished& finished = {});

}  // namespace carillon::sql
