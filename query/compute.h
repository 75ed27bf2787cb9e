#pragma once

#include "query/partial.h"
#include "query/query.h"
#include "query/scan.h"
#include "query/sql.h"

// A question from its text to its answer:
//
//   ParseSql -> Query -> SourceOf: the innermost SELECT, over a bucket
//            each node: Partial + Scan over its chunks -> Encode
//   whoever was asked: Partial::Merge of all -> Finish -> Result
namespace carillon::sql {

// The SELECT that reads events: `query`, or the innermost in its FROM.
const Query& SourceOf(const Query& query);

// The answer to `query` from all parts of SourceOf(query). `closed`: rows of it that are finished
// (EncodeRows), with groups of their own; only if `query` has an inner one. Errors as of Partial.
StatusOr<Result> Finish(const Query& query, const Partial& source, const Limits& limits = {},
                        const std::vector<ByteSpan>& closed = {});

// Whether no group of `source` has events of two days (UTC).
bool GroupsWithinDays(const Query& source);

}  // namespace carillon::sql
