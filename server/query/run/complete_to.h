#pragma once

#include "server/query/query_service.h"

namespace carillon {

// Gives each call complete_to('TABLE') in `request` its value: the last microsecond of the newest
// complete second of the table's bucket. The call becomes a parameter, so that every node and every
// stage of the statement has the same value. Also sets `request->missing_writers`.
//
// Requires: `request->find_types` is set. Errors: those of a list, and of `request->may_read`.
// Cost: two lists of one second for each bucket that a call names.
Status BindCompleteTo(const NodeContext& parts, QueryRequest* request);

}  // namespace carillon
