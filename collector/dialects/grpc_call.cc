#include "collector/dialects/grpc_call.h"

#include <chrono>
#include <cstdint>
#include <string>

#include <fmt/format.h>

#include "base/coding.h"
#include "base/text/base64.h"
#include "collector/dialects/protobuf_fields.h"

namespace carillon {
namespace {

constexpr std::string_view kGrpcType = "application/grpc";
constexpr std::size_t kGrpcPrefixBytes = 5;  // whether the message is compressed, and its size

std::string PercentEncoded(std::string_view text) {
  std::string encoded;
  for (const char c : text) {
    if (c >= ' ' && c <= '~' && c != '%') {
      encoded.push_back(c);
    } else {
      encoded += fmt::format("%{:02X}", static_cast<unsigned char>(c));
    }
  }
  return encoded;
}

// google.rpc.Status{details=3: Any{type_url=1, value=2: RetryInfo{retry_delay=1{seconds=1}}}}.
Bytes RpcStatusWithDelay(const Status& status, Duration delay) {
  const auto seconds = std::chrono::ceil<std::chrono::seconds>(delay).count();
  Bytes duration;
  PutField(1, static_cast<std::uint64_t>(seconds), &duration);
  Bytes info;
  PutField(1, duration, &info);
  Bytes any;
  PutField(1, "type.googleapis.com/google.rpc.RetryInfo", &any);
  PutField(2, info, &any);
  Bytes bytes = RpcStatusOf(status);
  PutField(3, any, &bytes);
  return bytes;
}

}  // namespace

bool IsGrpcCall(const EdgeRequest& request) {
  const std::string_view type = request.Header("Content-Type");
  return request.method == "POST" && (type == kGrpcType || type == "application/grpc+proto");
}

StatusOr<GrpcMessage> GrpcMessageOf(const EdgeRequest& request) {
  const std::string_view body = request.body;
  if (body.size() < kGrpcPrefixBytes || (body[0] != 0 && body[0] != 1) ||
      Decoder(body.substr(1)).Ordered<std::uint32_t>() != body.size() - kGrpcPrefixBytes) {
    return InvalidArgument("body: not exactly one gRPC message");
  }
  return GrpcMessage{.bytes = body.substr(kGrpcPrefixBytes),
                     .coding = body[0] == 1 ? request.Header("grpc-encoding") : ""};
}

EdgeAnswer GrpcAnswer(std::string_view message) {
  EdgeAnswer answer{.content_type = kGrpcType, .headers = {{"grpc-status", "0"}}};
  answer.body.push_back('\0');
  PutOrdered(&answer.body, static_cast<std::uint32_t>(message.size()));
  answer.body += message;
  return answer;
}

EdgeAnswer GrpcError(const Status& status, Duration retry_after) {
  EdgeAnswer answer{.content_type = kGrpcType,
                    .headers = {{"grpc-status", std::to_string(static_cast<int>(status.code()))},
                                {"grpc-message", PercentEncoded(Message(status))},
                                {"grpc-accept-encoding", "gzip,deflate,zstd,snappy"}}};
  if (retry_after > Duration(0)) {
    answer.headers.emplace_back("grpc-status-details-bin",
                                ToBase64(RpcStatusWithDelay(status, retry_after)));
  }
  return answer;
}

}  // namespace carillon
