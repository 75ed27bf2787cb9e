#include "collector/dialects/otlp_span.h"

#include <otlp_traces.pb.h>

#include "base/ingest/event_meaning.h"
#include "tests/unit/collector/dialects/dialect_fixture.h"

namespace carillon {
namespace {

class OtlpSpanTest : public DialectTest {
 protected:
  static TestRequest SpansAsJson(std::string_view spans) {
    return TestRequest(
        "POST /v1/traces", {{"Content-Type", "application/json"}},
        fmt::format(R"({{"resourceSpans":[{{"scopeSpans":[{{"spans":[{}]}}]}}]}})", spans));
  }

  EventMeaning MeaningOfSpan(std::string_view span) {
    EXPECT_TRUE(Send(SpansAsJson(span)).ok());
    JsonDocument document;
    EXPECT_TRUE(document.Parse(events_.event(0).json).ok());
    return MeaningReader().Read(document.root());
  }
};

TEST_F(OtlpSpanTest, BothEncodingsGiveTheSameEvent) {
  constexpr std::string_view kEvent =
      R"({"name":"GET /cart","trace_id":"ab01","span_id":"0a","attributes":{"n":7},)"
      R"("span_kind":"server","span_status":"error","status_message":"no stock",)"
      R"("duration_ms":12.5,"parent_span_id":"0b","events":[{"time_unix_nano":5,"name":"retry",)"
      R"("attributes":{"n":7}},{}],"links":[{"trace_id":"cd","span_id":"0c"}],)"
      R"("dropped_links_count":2})";
  ASSERT_TRUE(
      Send(SpansAsJson(R"({"name":"GET /cart","traceId":"AB01","spanId":"0a","parentSpanId":"0b",)"
                       R"("kind":2,"status":{"code":2,"message":"no stock"},"droppedLinksCount":2,)"
                       R"("startTimeUnixNano":"1700000000000001000",)"
                       R"("endTimeUnixNano":1700000000012501000,)"
                       R"("attributes":[{"key":"n","value":{"intValue":"7"}}],"events":[{"name":)"
                       R"("retry","timeUnixNano":"5","attributes":[{"key":"n","value":)"
                       R"({"intValue":7}}]},{}],"links":[{"traceId":"cd","spanId":"0c"}]})"))
          .ok());
  EXPECT_EQ(Json(0), kEvent);
  EXPECT_EQ(Time(0), 1700000000000001);
  const std::string id(events_.event(0).id);

  otlp::ExportTraceServiceRequest message;
  otlp::Span* const span = message.add_resource_spans()->add_scope_spans()->add_spans();
  span->set_name("GET /cart");
  span->set_trace_id("\xab\x01");
  span->set_span_id("\x0a");
  span->set_parent_span_id("\x0b");
  span->set_kind(2);
  span->mutable_status()->set_code(2);
  span->mutable_status()->set_message("no stock");
  span->set_dropped_links_count(2);
  span->set_start_time_unix_nano(1700000000000001000);
  span->set_end_time_unix_nano(1700000000012501000);
  span->add_attributes()->set_key("n");
  span->mutable_attributes(0)->mutable_value()->set_int_value(7);
  span->add_events()->set_name("retry");
  span->mutable_events(0)->set_time_unix_nano(5);
  *span->mutable_events(0)->mutable_attributes() = span->attributes();
  span->add_events();
  span->add_links()->set_trace_id("\xcd");
  span->mutable_links(0)->set_span_id("\x0c");
  ASSERT_TRUE(Send(TestRequest("POST /v1/traces", {{"Content-Type", "application/x-protobuf"}},
                               message.SerializeAsString()))
                  .ok());
  EXPECT_EQ(Json(0), kEvent);
  EXPECT_EQ(Time(0), 1700000000000001);
  EXPECT_EQ(events_.event(0).id, id);
}

TEST_F(OtlpSpanTest, WhatTheSpanStatesBeatsItsNameAndAttributes) {
  const EventMeaning failed = MeaningOfSpan(
      R"({"name":"pay","traceId":"ab","spanId":"01","status":{"code":"STATUS_CODE_ERROR"},)"
      R"("startTimeUnixNano":1000,"endTimeUnixNano":1250,"attributes":[)"
      R"({"key":"level","value":{"stringValue":"INFO"}},)"
      R"({"key":"message","value":{"stringValue":"other"}},)"
      R"({"key":"request_id","value":{"stringValue":"other"}},)"
      R"({"key":"duration_ms","value":{"intValue":9}}]})");
  EXPECT_EQ(failed.level, EventLevel::kError);
  EXPECT_EQ(failed.message, "pay");
  EXPECT_EQ(failed.trace_id, "ab");
  EXPECT_EQ(failed.duration_ms, 0.00025);
  const EventMeaning fine = MeaningOfSpan(
      R"({"name":"ERROR page","spanId":"01","status":{"code":1},"startTimeUnixNano":9})");
  EXPECT_EQ(fine.level, EventLevel::kInfo);
  EXPECT_EQ(fine.duration_ms, std::nullopt);
}

TEST_F(OtlpSpanTest, RejectsBadSpansAlone) {
  std::string deep = R"({"stringValue":"x"})";
  for (int i = 0; i < 61; ++i) deep = fmt::format(R"({{"arrayValue":{{"values":[{}]}}}})", deep);
  const TestRequest request =
      SpansAsJson(fmt::format(R"({{"kind":-1,"status":{{"code":9}},"spanId":"00"}},)"
                              R"({{"events":[{{"attributes":[{{"key":"a","value":{}}}]}}]}},7)",
                              deep));
  ASSERT_TRUE(Send(request).ok());
  EXPECT_EQ(Json(0), R"({"span_id":"00","span_kind":"unspecified"})");
  EXPECT_EQ(Id(0), "");
  EXPECT_EQ(Answer(request).body,
            R"({"partialSuccess":{"rejectedSpans":"2",)"
            R"("errorMessage":"spans[1]: the event is nested deeper than 64 levels"}})");
}

}  // namespace
}  // namespace carillon
