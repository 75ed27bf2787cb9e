#pragma once

#include <string>

#include <google/protobuf/message.h>

namespace carillon {

// A message as routes and commands print it. Members have the names of the fields, and all are
// there except messages that are not set. Unlike in protobuf's own JSON, a 64-bit number is a
// number. Requires: the fields are strings, booleans, unsigned numbers, and such messages, or
// repeat them, or map strings to them. Pure.
std::string MessageJson(const google::protobuf::Message& message);

}  // namespace carillon
