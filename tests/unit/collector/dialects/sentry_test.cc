#include "collector/dialects/sentry.h"

#include "tests/unit/collector/dialects/dialect_fixture.h"

namespace carillon {
namespace {

using SentryTest = DialectTest;

constexpr char kTarget[] = "POST /api/42/envelope/?sentry_version=7&sentry_key=pub";

TEST_F(SentryTest, TakesAnEnvelope) {
  const TestRequest request(
      kTarget, {},
      "{\"event_id\":\"e1\",\"sent_at\":\"2023-11-14T22:13:21Z\",\"sdk\":{}}\n"
      "{\"type\":\"event\"}\n"
      "{\"event_id\":\"e1\",\"timestamp\":1700000000.5,\"level\":\"error\"}\n"
      "{\"type\":\"attachment\",\"length\":5,\"filename\":\"x\"}\nab\ncd\n"
      "{\"type\":\"session\",\"length\":13}\n{\"sid\":\"s1\"}\n\n"
      "{\"type\":\"log\",\"item_count\":2}\n"
      "{\"items\":[{\"timestamp\":1,\"body\":\"a\"},{\"timestamp\":2,\"body\":\"b\"}]}\n"
      "{\"type\":\"client_report\"}\n{}");
  ASSERT_TRUE(Send(request).ok()) << Message(status_);
  EXPECT_EQ(dialect_, "sentry");
  EXPECT_EQ(key_, "pub");
  ASSERT_EQ(events_.size(), 4u);
  EXPECT_EQ(Stream(0), "42.event");
  EXPECT_EQ(Id(0), "e1");
  EXPECT_EQ(Time(0), 1700000000500000);
  EXPECT_EQ(Json(0), R"({"event_id":"e1","timestamp":1700000000.5,"level":"error"})");
  EXPECT_EQ(Stream(1), "42.session");
  EXPECT_EQ(Id(1), "");
  EXPECT_EQ(Json(2), R"({"timestamp":1,"body":"a"})");
  EXPECT_EQ(Stream(3), "42.log");
  EXPECT_EQ(Answer(request).body, R"({"id":"e1"})");
}

// As Chrome and Firefox write them by `report-uri` and by `report-to`.
TEST_F(SentryTest, TakesTheReportsOfBrowsers) {
  const std::string report =
      R"({"csp-report":{"document-uri":"https://a/","violated-directive":"img-src"}})";
  const TestRequest csp("POST /api/42/security/?sentry_key=pub&sentry_environment=prod",
                        {{"Content-Type", "application/csp-report"}}, report);
  ASSERT_TRUE(Send(csp).ok());
  EXPECT_EQ(dialect_, "sentry");
  EXPECT_EQ(key_, "pub");
  EXPECT_EQ(Stream(0), "42.security");
  EXPECT_EQ(Json(0), report);
  EXPECT_EQ(Time(0), -1);
  EXPECT_EQ(Answer(csp).status, 200);
  ASSERT_TRUE(Send(TestRequest("POST /api/42/security/?sentry_key=pub",
                               {{"Content-Type", "application/reports+json"}},
                               R"([{"type":"csp-violation","age":1000,"body":{}},7])"))
                  .ok());
  EXPECT_EQ(Json(0), R"({"type":"csp-violation","age":1000,"body":{}})");
  EXPECT_EQ(Time(0), 1'700'000'099'000'000);
  EXPECT_EQ(Why(1), "reports[1]: the event is not a JSON object");
}

TEST_F(SentryTest, FindsTheKeyElsewhere) {
  const std::string body = "{\"dsn\":\"https://pub2@host/42\"}\n";
  ASSERT_TRUE(Send(TestRequest("POST /api/42/envelope/", {}, body)).ok());
  EXPECT_EQ(key_, "pub2");
  ASSERT_TRUE(Send(TestRequest("POST /api/42/store/",
                               {{"X-Sentry-Auth", "Sentry sentry_version=7, sentry_key=pub3, x=1"}},
                               R"({"event_id":"e2"})"))
                  .ok());
  EXPECT_EQ(key_, "pub3");
  EXPECT_EQ(Id(0), "e2");
  EXPECT_EQ(Stream(0), "42.event");
}

TEST_F(SentryTest, RefusesWhatIsNoEnvelope) {
  EXPECT_EQ(Message(Send(TestRequest(kTarget, {}, ""))),
            "envelope header: JSON ends too early, at byte 0");
  const TestRequest too_long(kTarget, {}, "{}\n{\"type\":\"event\",\"length\":9}\n{}\n");
  EXPECT_EQ(Message(Send(too_long)),
            "item 1: length: 9 is not a valid item length; the envelope has 3 bytes left");
  EXPECT_EQ(Answer(too_long).body, R"({"detail":"item 1: length: 9 is not a valid item length; )"
                                   R"(the envelope has 3 bytes left"})");
  EXPECT_FALSE(Send(TestRequest(kTarget, {}, "{}\n{\"type\":\"event\",\"length\":-1}\n{}\n")).ok());
  EXPECT_FALSE(Send(TestRequest(kTarget, {}, "{}\nnot a header\n{}\n")).ok());
  ASSERT_TRUE(Send(TestRequest(kTarget, {}, "{}\n{\"type\":\"event\"}\n{broken\n")).ok());
  EXPECT_EQ(events_.rejected(), 1u);
}

TEST_F(SentryTest, SpansAreOfWhenTheyEnded) {
  // As @sentry/node 11.27 sends them.
  ASSERT_TRUE(Send(TestRequest(kTarget, {},
                               "{}\n{\"type\":\"span\",\"item_count\":2}\n{\"items\":["
                               "{\"start_timestamp\":1700000000.25,\"end_timestamp\":1700000001.5},"
                               "{\"start_timestamp\":1700000002}]}\n"))
                  .ok());
  EXPECT_EQ(Time(0), 1700000001500000);
  EXPECT_EQ(Time(1), 1700000002000000);
}

}  // namespace
}  // namespace carillon
