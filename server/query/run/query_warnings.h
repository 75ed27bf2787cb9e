#pragma once

#include "server/query/run/query_state.h"

namespace carillon {

// Adds warnings to a finished answer: of fields that no event has, of a range that has expired, and
// of chunks that cannot be decoded. The first may read a sample of events.
void AddQueryWarnings(const sql::Query& query, QueryState* state);

}  // namespace carillon
