#pragma once

#include "client/group.h"
#include "client/transport/unary_calls.h"

namespace carillon {

// Client::TakeBatches: translates, asks any node, translates back.
StatusOr<BatchAnswer> CallTakeBatches(UnaryCalls* calls, const BatchOrder& order);

}  // namespace carillon
