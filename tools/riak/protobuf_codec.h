#pragma once

#include <cstddef>
#include <cstdint>

#include "base/bytes.h"
#include "base/status.h"
#include "tools/riak/request.h"

// Riak's Protocol Buffers API. A frame is a big-endian length of 4 bytes and then a message: one
// byte for its code, and its fields. Pure; threads: any.
namespace carillon::riak {

inline constexpr std::size_t kLengthBytes = 4;

// Parses a request. `message` is a frame without its length prefix. INVALID_ARGUMENT: it is
// malformed. UNIMPLEMENTED: the gateway lacks the requested feature or Riak bucket.
StatusOr<Request> ParseMessage(ByteSpan message);

// Whether a successful response to the request `message` has only a message code and no fields. If
// such a request fails, Riak's Java client 1.4 keeps reading the error response until the
// connection closes, so the gateway closes the connection if the client stays silent after such an
// error.
bool HasBareResponse(ByteSpan message);

// Encodes `response` as a frame, with its length prefix. A list of keys is sent as one frame for
// each page.
Bytes ResponseFrame(const Request& request, Response response);
Bytes ErrorFrame(const Status& status);

}  // namespace carillon::riak
