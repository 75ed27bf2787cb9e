#include "collector/dialects/otlp.h"

#include "collector/dialects/answers.h"
#include "collector/dialects/grpc_call.h"
#include "collector/dialects/otlp_event.h"
#include "collector/dialects/otlp_span.h"
#include "collector/dialects/protobuf_fields.h"
#include "collector/dialects/shown_key.h"

namespace carillon {
namespace {

constexpr std::string_view kProtobufType = "application/x-protobuf";

// What differs between logs and spans.
struct OtlpSignal {
  std::string_view name;
  std::string_view path;
  std::string_view grpc_method;
  std::string_view rejected;  // in a partial success
  Status (*decode_json)(std::string_view, SentEvents*);
  Status (*decode_protobuf)(std::string_view, SentEvents*);
};

bool IsProtobuf(const EdgeRequest& request) {
  const std::string_view type = request.Header("Content-Type");
  return type.starts_with(kProtobufType) || type.starts_with("application/protobuf");
}

// ExportLogsServiceResponse{partial_success=1{rejected_log_records=1, error_message=2}}, and the
// same for spans.
Bytes ExportResponse(std::size_t rejected, std::string_view why) {
  Bytes response;
  if (rejected == 0) return response;
  Bytes partial;
  PutField(1, rejected, &partial);
  PutField(2, why, &partial);
  PutField(1, partial, &response);
  return response;
}

EdgeAnswer Failure(const EdgeRequest& request, const Status& status) {
  const int http = HttpStatusWithout429(status.code());
  if (IsProtobuf(request)) {
    return {.status = http, .content_type = kProtobufType, .body = RpcStatusOf(status)};
  }
  return JsonAnswer(http,
                    fmt::format(R"({{"code":{},"message":{}}})", static_cast<int>(status.code()),
                                JsonString(Message(status))));
}

// Exporters repeat UNAVAILABLE and OUT_OF_RANGE. Only some repeat RESOURCE_EXHAUSTED, and only if
// it names a delay.
EdgeAnswer GrpcFailure(const Status& status, Duration retry_after) {
  if (status.code() == StatusCode::kOutOfRange) {
    return GrpcError(MakeStatus(StatusCode::kResourceExhausted, Message(status)));
  }
  if (HttpStatusWithout429(status.code()) != 503) return GrpcError(status);
  return GrpcError(MakeStatus(StatusCode::kUnavailable, Message(status)), retry_after);
}

class OtlpDialect final : public Dialect {
 public:
  explicit OtlpDialect(const OtlpSignal& signal) : signal_(signal) {}

  std::string_view name() const override { return signal_.name; }
  bool Matches(const EdgeRequest& request) const override {
    // PostHog has the prefix /i, and Loki has /otlp.
    return (request.method == "POST" && request.path.ends_with(signal_.path)) || IsGrpc(request);
  }
  bool IsGrpc(const EdgeRequest& request) const override {
    return request.path == signal_.grpc_method && IsGrpcCall(request);
  }
  std::string KeyOf(const EdgeRequest& request) const override {
    if (const auto key = request.Header("Api-Key"); !key.empty()) return std::string(key);
    std::string key = AnyAuthorizationOf(request);
    return key.empty() ? QueryField(request, "token") : key;
  }
  Status Decode(const EdgeRequest& request, SentEvents* events) const override {
    return IsProtobuf(request) || IsGrpc(request) ? signal_.decode_protobuf(request.body, events)
                                                  : signal_.decode_json(request.body, events);
  }
  EdgeAnswer Answer(const EdgeRequest& request, const EdgeOutcome& outcome) const override {
    if (const Status status = OverallStatus(outcome); !status.ok()) {
      return IsGrpc(request) ? GrpcFailure(status, outcome.retry_after) : Failure(request, status);
    }
    const std::size_t rejected = outcome.events == nullptr ? 0 : outcome.events->rejected();
    const std::string why = FirstRejection(outcome);
    if (IsGrpc(request)) return GrpcAnswer(ExportResponse(rejected, why));
    if (IsProtobuf(request)) {
      return {.status = 200, .content_type = kProtobufType, .body = ExportResponse(rejected, why)};
    }
    if (rejected == 0) return JsonAnswer(200, "{}");
    return JsonAnswer(200, fmt::format(R"({{"partialSuccess":{{"{}":"{}","errorMessage":{}}}}})",
                                       signal_.rejected, rejected, JsonString(why)));
  }

 private:
  const OtlpSignal signal_;
};

}  // namespace

const Dialect& OtlpLogs() {
  static const OtlpDialect dialect(
      {.name = "otlp",
       .path = "/v1/logs",
       .grpc_method = "/opentelemetry.proto.collector.logs.v1.LogsService/Export",
       .rejected = "rejectedLogRecords",
       .decode_json = DecodeOtlpJson,
       .decode_protobuf = DecodeOtlpProtobuf});
  return dialect;
}

const Dialect& OtlpSpans() {
  static const OtlpDialect dialect(
      {.name = "otlp_spans",
       .path = "/v1/traces",
       .grpc_method = "/opentelemetry.proto.collector.trace.v1.TraceService/Export",
       .rejected = "rejectedSpans",
       .decode_json = DecodeOtlpSpansJson,
       .decode_protobuf = DecodeOtlpSpansProtobuf});
  return dialect;
}

std::optional<EdgeAnswer> RefuseOtherOtlp(const EdgeRequest& request) {
  constexpr std::string_view kSupported =
      "this collector accepts OpenTelemetry's logs and spans, but no metrics; set "
      "OTEL_METRICS_EXPORTER=none, or send metrics to another endpoint";
  if (IsGrpcCall(request)) {
    return GrpcError(Unimplemented("unknown gRPC method: {}", kSupported));
  }
  if (request.method != "POST" || !request.path.ends_with("/v1/metrics")) return std::nullopt;
  return Failure(request, NotFound("{}", kSupported));
}

}  // namespace carillon
