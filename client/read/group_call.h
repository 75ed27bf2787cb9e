#pragma once

#include "client/group.h"
#include "client/transport/unary_calls.h"

namespace carillon {

// Implements Client::TakeBatches: sends a consumer's request for batches (`order`) by gRPC to any
// node.
StatusOr<BatchAnswer> CallTakeBatches(UnaryCalls* calls, const BatchOrder& order);

}  // namespace carillon
