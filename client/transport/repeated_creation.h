#pragma once

#include <google/protobuf/message_lite.h>

#include "base/status.h"
#include "base/time/clock.h"
#include "client/transport/unary_calls.h"

namespace carillon {

// As UnaryCalls::Ask, but a creation does not fail because of its own earlier attempt.
//
// If a request that creates a bucket, view, hook, group, or alert gets ALREADY_EXISTS after an
// attempt with an unknown outcome, the object is looked up. If it has every setting of the request,
// the answer is that of a successful creation. The earlier attempt may still be running, so a
// missing object is looked up again until `timeout` has passed since the call began.
// Threads: any.
StatusOr<UnaryCalls::Answer> AskAndFindOwnCreation(UnaryCalls* calls, const char* method,
                                                   const google::protobuf::MessageLite& request,
                                                   Duration timeout);

}  // namespace carillon
