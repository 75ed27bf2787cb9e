#pragma once

#include <optional>

#include "collector/dialects/dialect.h"

namespace carillon {

// OpenTelemetry's logs over HTTP (@opentelemetry/exporter-logs-otlp-http, -otlp-proto): POST
// /v1/logs, as application/json or application/x-protobuf; PostHog's libraries to /i/v1/logs. Also
// by gRPC, as LogsService/Export.
//
// Key: Bearer, "Api-Key", Basic, or the query's `token`. Stream: the resource's service.name.
// Event: see AddOtlpRecord; attributes and resource as plain objects, the names as they are, with
// their dots. Id: the attribute log.record.uid, which the semantic conventions keep for that. Time:
// timeUnixNano, else observedTimeUnixNano. Answer: in the encoding of the request: an empty
// message, or {"partialSuccess":
// {"rejectedLogRecords":"n","errorMessage":".."}} when some were rejected; an error is a
// google.rpc.Status. 400: dropped by the exporter; 503, also over a quota: tried again. The
// exporter in Python drops what is answered with 429.
const Dialect& OtlpLogs();

// The same for spans: POST /v1/traces, or TraceService/Export. Event: see AddOtlpSpan. Id: the
// span's. Time: its start.
const Dialect& OtlpSpans();

// For a request that no dialect takes: if it has OpenTelemetry's metrics, or is any other call of
// gRPC, a refusal that names what is supported.
std::optional<EdgeAnswer> RefuseOtherOtlp(const EdgeRequest& request);

}  // namespace carillon
