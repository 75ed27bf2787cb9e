#pragma once

#include <string_view>

#include "base/status.h"
#include "base/time/clock.h"
#include "collector/dialects/dialect.h"

// A unary call of gRPC as an HTTP request and its response (grpc.io, "gRPC over HTTP2"). Pure.
namespace carillon {

bool IsGrpcCall(const EdgeRequest& request);

struct GrpcMessage {
  std::string_view bytes;   // the end of the request's body
  std::string_view coding;  // such as "gzip"; empty: none
};
// INVALID_ARGUMENT: the body is not exactly one message.
StatusOr<GrpcMessage> GrpcMessageOf(const EdgeRequest& request);

EdgeAnswer GrpcAnswer(std::string_view message);
// A positive `retry_after` is sent as a google.rpc.RetryInfo.
EdgeAnswer GrpcError(const Status& status, Duration retry_after = Duration(0));

}  // namespace carillon
