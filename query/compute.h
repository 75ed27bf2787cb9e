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

// The SELECT that reads the rows of SourceOf(query). Requires: `query` has an inner one.
const Query& ReaderOf(const Query& query);

// Which outputs of its inner query `reader` looks at.
std::vector<bool> OutputsReadBy(const Query& reader);

// Cached rows of a query's innermost SELECT, for the GROUP BY groups that are already complete.
// Finish uses them so that these groups are not computed again.
struct Finished {
  std::vector<ByteSpan> rows;  // EncodeRows
  ByteSpan grouped;            // Partial::Encode of ReaderOf(query) over further cached rows
};

// Computes the result of `query` from `source`, the merged partial results of SourceOf(query).
// `finished` applies only if `query` has an inner query. Errors: those of Partial.
StatusOr<Result> Finish(const Query& query, const Partial& source, const Limits& limits = {},
                        const Finished& finished = {});

}  // namespace carillon::sql
