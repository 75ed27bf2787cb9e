#pragma once

#include "query/events/scan.h"
#include "query/parser/sql.h"
#include "query/plan/query.h"
#include "query/result/partial.h"

// A question from its text to its answer:
//
//   ParseSql -> Query -> SourceOf: the innermost SELECT, over a bucket
//            each node: Partial + Scan over its chunks -> Encode
//   whoever was asked: Partial::Merge of all -> Finish -> Result
namespace carillon::sql {

// The SELECT that reads events: `query`, or the innermost in its FROM.
const Query& SourceOf(const Query& query);

// The SELECT that reads the rows of SourceOf(query). Requires: `query` has an inner one.
const Query& ReaderOf(const Query& query);

// Which outputs of its inner query `reader` looks at.
std::vector<bool> OutputsReadBy(const Query& reader);

// Groups of the source that nothing adds to any more, as far as they were computed before.
struct Finished {
  std::vector<ByteSpan> rows;  // EncodeRows
  ByteSpan grouped;            // what the reader has made of more such rows: Partial::Encode
};

// The answer to `query` from all parts of SourceOf(query). `finished`: only if `query` has an inner
// one. Errors as of Partial.
StatusOr<Result> Finish(const Query& query, const Partial& source, const Limits& limits = {},
                        const Finished& finished = {});

}  // namespace carillon::sql
