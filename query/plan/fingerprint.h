#pragma once

#include "base/bytes.h"
#include "query/plan/query.h"

namespace carillon::sql {

// A cache key for partial results. Two queries over events have equal fingerprints only if they
// make the same partial result from any chunk that lies within both time ranges. Pure.
Bytes FingerprintOf(const Query& source);

// A cache key for the rows that a query computes from its groups. It covers all that FingerprintOf
// does, and also the output expressions and HAVING. So two queries with equal keys make the same
// rows from equal groups, before ORDER BY, LIMIT, and OFFSET, which the key does not cover.
Bytes FingerprintOfRows(const Query& source);

}  // namespace carillon::sql
