#pragma once

#include "server/access/request_trace.h"
#include "server/node/protocol/input.h"

namespace carillon {

// Gives the trace of a client's request the subject of `input`, and gives a seal its sender.
void LinkToTrace(RequestTrace* trace, RequestId request, Input* input);

}  // namespace carillon
