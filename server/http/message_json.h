#pragma once

#include <string>

#include <google/protobuf/message.h>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/status.h"

// The messages of an RPC as the JSON of its route. Members have the names of the fields. Unlike in
// protobuf's own JSON, a 64-bit number is a number. Pure.
namespace carillon {

// Has every field, except messages that are not set.
// Requires: the fields are strings, booleans, unsigned numbers, and such messages, or repeat them.
std::string MessageJson(const google::protobuf::Message& message);

// Sets the strings, booleans, and uint64 fields that `body` names; an empty body names none.
// `since`, `from`, and `to` also take a time such as "-1d", and "ttl": "30d" sets `ttl_seconds`.
// INVALID_ARGUMENT names the member that is unknown, repeated, or of the wrong type.
Status ReadMessageJson(ByteSpan body, Epoch now, google::protobuf::Message* message);

}  // namespace carillon
