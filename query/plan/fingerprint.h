#pragma once

#include "base/bytes.h"
#include "query/plan/query.h"

namespace carillon::sql {

// Bytes that two queries over events share only if they make the same partial result of any chunk
// that lies wholly in the times of both. Pure.
Bytes FingerprintOf(const Query& source);

// Bytes that two queries over events share only if they also make the same rows of the same groups.
Bytes FingerprintOfRows(const Query& source);

}  // namespace carillon::sql
