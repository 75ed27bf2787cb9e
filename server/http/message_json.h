#pragma once

#include <google/protobuf/message.h>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/status.h"
#include "proto/json_of_message.h"

// Parses the JSON body of an HTTP route into the protobuf request of its RPC. MessageJson does the
// reverse. Pure.
namespace carillon {

// Sets the strings, lists of strings, booleans, uint64 fields, and messages that `body` names; an
// empty body names none. `since`, `from`, and `to` also take a time such as "-1d", and "ttl": "30d"
// sets `ttl_seconds`. INVALID_ARGUMENT names the JSON field that is unknown, repeated, or of the
// wrong type.
Status ReadMessageJson(ByteSpan body, Epoch now, google::protobuf::Message* message);

}  // namespace carillon
