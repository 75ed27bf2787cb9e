#pragma once

#include "feed/alerts/run_query.h"

namespace carillon {

class QueryService;

// Returns a function that runs a query through `queries`, as a client's query is run, and blocks
// until the query ends. `queries` must outlive the function. Threads: any that may wait, at once.
RunQuery AwaitedQueries(QueryService* queries);

}  // namespace carillon
