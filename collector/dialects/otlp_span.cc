#include "collector/dialects/otlp_span.h"

#include <algorithm>

#include <fmt/format.h>

namespace carillon {
namespace {

void AddTextOfSpan(std::string_view name, std::string_view text, JsonObjectWriter* out) {
  if (!text.empty()) out->AddText(name, text);
}

void AddNumberOfSpan(std::string_view name, std::uint64_t number, JsonObjectWriter* out) {
  if (number != 0) out->Add(name, fmt::format_int(number).c_str());
}

void AddMembersOfSpanPart(const OtlpSpanPart& part, JsonObjectWriter* out) {
  AddTextOfSpan("name", part.name, out);
  AddTextOfSpan("trace_id", part.trace_id, out);
  AddTextOfSpan("span_id", part.span_id, out);
  AddTextOfSpan("trace_state", part.trace_state, out);
  if (part.attributes.size() > 2) out->Add("attributes", part.attributes);
}

void AddSpanParts(std::string_view name, const std::vector<OtlpSpanPart>& parts,
                  JsonObjectWriter* out) {
  if (parts.empty()) return;
  std::string* const json = out->Begin(name);
  for (const OtlpSpanPart& part : parts) {
    json->push_back(&part == parts.data() ? '[' : ',');
    JsonObjectWriter item(json);
    AddNumberOfSpan("time_unix_nano", part.time_ns, &item);
    AddMembersOfSpanPart(part, &item);
    item.End();
  }
  json->push_back(']');
}

}  // namespace

Status AddOtlpSpan(const OtlpOrigin& origin, const OtlpSpan& span, EventWriter* writer) {
  const std::uint64_t start_ns = span.own.time_ns;
  JsonObjectWriter out = writer->Begin();
  AddMembersOfSpanPart(span.own, &out);
  out.AddText("span_kind", kOtlpSpanKinds[span.kind < kOtlpSpanKinds.size() ? span.kind : 0]);
  if (span.status > 0 && span.status < kOtlpSpanStatuses.size()) {
    out.AddText("span_status", kOtlpSpanStatuses[span.status]);
  }
  AddTextOfSpan("status_message", span.status_message, &out);
  if (start_ns != 0 && span.end_ns >= start_ns) {
    AppendJsonNumber(static_cast<double>(span.end_ns - start_ns) / 1e6, out.Begin("duration_ms"));
  }
  AddTextOfSpan("parent_span_id", span.parent_span_id, &out);
  AddSpanParts("events", span.events, &out);
  AddSpanParts("links", span.links, &out);
  if (origin.resource.size() > 2) out.Add("resource", origin.resource);
  if (origin.scope.size() > 2) out.Add("scope", origin.scope);
  AddNumberOfSpan("flags", span.flags, &out);
  AddNumberOfSpan("dropped_attributes_count", span.dropped_attributes, &out);
  AddNumberOfSpan("dropped_events_count", span.dropped_events, &out);
  AddNumberOfSpan("dropped_links_count", span.dropped_links, &out);
  // In Zipkin's model, the client's span and the server's share their id.
  const std::string scope = fmt::format("{} {} {} {} {}", span.own.trace_id, span.kind, start_ns,
                                        span.end_ns, origin.service);
  EventFields where{.stream = origin.service, .id_scope = scope};
  if (span.own.span_id.find_first_not_of('0') != std::string::npos) where.id = span.own.span_id;
  if (start_ns != 0) where.time_us = static_cast<std::int64_t>(start_ns / 1000);
  return writer->Finish(where, &out, 1 + std::max(origin.levels, span.levels));
}

}  // namespace carillon
