#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "collector/dialects/otlp_event.h"

// One span of OpenTelemetry as an event, whichever encoding it came in. Pure.
namespace carillon {

// The values of the protocol's enums, by their numbers.
inline constexpr auto kOtlpSpanKinds = std::to_array<std::string_view>(
    {"unspecified", "internal", "server", "client", "producer", "consumer"});
inline constexpr auto kOtlpSpanStatuses = std::to_array<std::string_view>({"unset", "ok", "error"});

// An event or a link of a span. An empty or zero member is absent.
struct OtlpSpanPart {
  std::string name = {};
  std::uint64_t time_ns = 0;
  std::string trace_id = {};  // hexadecimal
  std::string span_id = {};
  std::string trace_state = {};
  std::string attributes = {};  // a JSON object
};
// The levels of an event that lie between its own members and the attributes of such a part.
inline constexpr std::size_t kLevelsAboveSpanPart = 2;

struct OtlpSpan {
  OtlpSpanPart own = {};  // its time is the start
  std::uint64_t end_ns = 0;
  std::string parent_span_id = {};
  std::size_t kind = 0;
  std::size_t status = 0;
  std::string status_message = {};
  std::uint32_t flags = 0;
  std::uint32_t dropped_attributes = 0;
  std::uint32_t dropped_events = 0;
  std::uint32_t dropped_links = 0;
  std::vector<OtlpSpanPart> events = {};
  std::vector<OtlpSpanPart> links = {};
  std::size_t levels = 0;  // how deep its members are
};

// Adds {"name":..,"trace_id":..,"span_id":..,"attributes":{..},"span_kind":"server",
// "span_status":"error","duration_ms":12.5,"parent_span_id":..,"events":[..],"resource":{..},..}.
// Only `span_kind` is always present. base/ingest/meaning_fields.cc relies on these names.
Status AddOtlpSpan(const OtlpOrigin& origin, const OtlpSpan& span, EventWriter* writer);

// Read an ExportTraceServiceRequest. INVALID_ARGUMENT: it is malformed.
Status DecodeOtlpSpansJson(std::string_view body, SentEvents* events);
Status DecodeOtlpSpansProtobuf(std::string_view body, SentEvents* events);

}  // namespace carillon
