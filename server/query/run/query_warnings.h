#pragma once

#include "server/query/run/query_state.h"

namespace carillon {

// Adds warnings to a finished answer if the query names fields that no event has, its range has
// expired, or it skipped chunks that cannot be decoded. The check of the fields may read a sample
// of events.
void AddQueryWarnings(const sql::Query& query, QueryState* state);

}  // namespace carillon
