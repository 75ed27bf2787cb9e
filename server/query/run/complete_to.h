#pragma once

#include <string>
#include <vector>

#include "server/query/query_service.h"

namespace carillon {

// Gives each call complete_to('TABLE') in `request` its value: the last microsecond of the newest
// complete second of the table's bucket. The call becomes a parameter, so that every node and every
// stage of the statement has the same value. Returns warnings for the user.
//
// Requires: `request->find_types` is set. Errors: those of a list, and of `request->may_read`.
// Cost: a list of one second for each bucket that a call names.
StatusOr<std::vector<std::string>> BindCompleteTo(const NodeContext& parts, QueryRequest* request);

}  // namespace carillon
