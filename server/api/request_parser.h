#pragma once

#include <cstddef>

#include <google/protobuf/message.h>
#include <grpcpp/support/byte_buffer.h>

#include "base/bytes.h"
#include "base/status.h"

// Parses the protobuf requests of gRPC and of frames in bounded memory. Pure.
namespace carillon {

// The strings, messages, and unknown fields of a request. Two bytes of them can take over 100 in
// memory. A request that is full of commits has about 500,000.
inline constexpr std::size_t kMaxRequestValues = 600'000;

// Returns the message of a gRPC request, decompressed if necessary. gRPC itself would decompress it
// without a limit. RESOURCE_EXHAUSTED: it has more than wire::kMaxMessageBytes.
StatusOr<Rope> UnpackRequest(const grpc::ByteBuffer& buffer);

// INVALID_ARGUMENT: the request is malformed, or has more than kMaxRequestValues.
Status ParseRequest(const Rope& bytes, google::protobuf::Message* request);
// UnpackRequest, and then the function above.
Status ParseRequest(const grpc::ByteBuffer& buffer, google::protobuf::Message* request);

template <typename Request, typename Source>
StatusOr<Request> ParseRequest(const Source& source) {
  Request request;
  RETURN_IF_ERROR(ParseRequest(source, &request));
  return request;
}

}  // namespace carillon
