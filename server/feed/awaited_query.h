#pragma once

#include "feed/alerts/run_query.h"

namespace carillon {

class QueryService;

// Runs queries through `queries`, as those of any client, and waits for them. `queries` outlives
// the result. Threads: any that may wait, at once.
RunQuery AwaitedQueries(QueryService* queries);

}  // namespace carillon
