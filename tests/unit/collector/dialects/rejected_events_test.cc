// What each protocol's client learns when the collector rejects some of a request's events.
#include <gmock/gmock.h>

#include "tests/unit/collector/dialects/dialect_fixture.h"

namespace carillon {
namespace {

struct RejectedCase {
  std::string target;
  std::vector<std::pair<std::string, std::string>> headers;
  std::string body;  // two events
  int status = 0;
  std::string part;  // of the response's body
};

std::vector<RejectedCase> RejectedCases() {
  const std::string loki = R"({"streams":[{"stream":{},"values":[["1","a"],["1","b"]]}]})";
  const std::string batch = R"({"batch":[{"type":"track","event":"a"},{"event":"b"}]})";
  const std::string list = R"([{"event":"a"},{"event":"b"}])";
  const std::string cloud = R"({"specversion":"1.0","id":"1","source":"s","type":"t"})";
  const std::pair<std::string, std::string> json = {"Content-Type", "application/json"};
  const std::string counted = "rejected 1 of 2 events";
  const std::string member = R"("rejected":1,"error":"why")";
  return {
      {"POST /v1/events", {}, list, 200, R"("rejected":1)"},
      {"POST /loki/api/v1/push", {json, {"User-Agent", "promtail"}}, loki, 200, member},
      {"POST /loki/api/v1/push", {json}, loki, 200, member},
      {"POST /v1/batch", {}, batch, 200, member},
      {"POST /v1/batch", {{"AnonymousId", "YQ=="}}, batch, 200, R"("success":false)"},
      {"POST /batch/", {}, batch, 400, counted},
      {"POST /collectd", {}, R"([{"plugin":"a"},{"plugin":"b"}])", 400, counted},
      {"POST /hook",
       {{"Content-Type", "application/cloudevents-batch+json"}},
       "[" + cloud + "," + cloud + "]",
       400,
       counted},
      {"POST /com.snowplowanalytics.snowplow/tp2",
       {},
       R"({"data":[{"e":"pv"},{"e":"pv"}]})",
       400,
       counted},
      {"POST /api/1/envelope/",
       {},
       "{}\n{\"type\":\"event\"}\n{}\n{\"type\":\"session\"}\n{}\n",
       400,
       counted},
      {"POST /2/httpapi", {}, R"({"events":[{},{}]})", 200, member},
      {"POST /import", {}, list, 400, R"("failed_records":[{"index":0,"message":"why"}])"},
      {"POST /track?verbose=1", {}, list, 200, member},
      {"POST /services/collector", {}, R"({"event":"a"}{"event":"b"})", 200, member},
      {"POST /a/_bulk", {}, "{\"index\":{}}\n{}\n{\"index\":{}}\n{}\n", 200, R"("status":400)"},
      {"POST /android/v3/event", {}, R"({"shop.buys":[{},{}]})", 200, "InvalidPropertyValueError"},
  };
}

TEST_F(DialectTest, NoResponseHidesARejectedEvent) {
  for (const RejectedCase& one : RejectedCases()) {
    SCOPED_TRACE(one.target);
    const TestRequest request(one.target, one.headers, one.body);
    ASSERT_TRUE(Send(request).ok()) << status_;
    ASSERT_EQ(events_.size(), 2U);
    ASSERT_EQ(events_.rejected(), 0U);
    events_.Reject(0, {StatusCode::kFailedPrecondition, "why"});
    const EdgeAnswer answer = Answer(request);
    EXPECT_EQ(answer.status, one.status);
    EXPECT_THAT(answer.body, testing::HasSubstr(one.part));
  }
}

// After 413, clients halve the batch and send the accepted events again.
TEST_F(DialectTest, ALargeEventAmongOthersIsABadRequest) {
  const TestRequest request("POST /collectd", {}, R"([{"plugin":"a"},{"plugin":"b"}])");
  ASSERT_TRUE(Send(request).ok());
  events_.Reject(1, {StatusCode::kOutOfRange, "too large"});
  EXPECT_EQ(Answer(request).status, 400);
}

TEST_F(DialectTest, AmplitudeListsTheEventsThatMustNotComeAgain) {
  const TestRequest request("POST /2/httpapi", {}, R"({"events":[{},{}]})");
  ASSERT_TRUE(Send(request).ok());
  for (const std::size_t place : {0U, 1U}) {
    events_.Reject(place, {StatusCode::kFailedPrecondition, "too old"});
  }
  EXPECT_EQ(Answer(request).body,
            R"({"code":400,"error":"too old","events_with_invalid_fields":{"event":[0,1]}})");
}

TEST_F(DialectTest, OnlyAStatedTimeCanRejectADocument) {
  const TestRequest request("POST /a/_bulk", {},
                            "{\"index\":{}}\n{\"ts\":1428415043}\n"
                            "{\"index\":{}}\n{\"time\":1428415043}\n");
  ASSERT_TRUE(Send(request).ok());
  EXPECT_EQ(events_.event(0).time_origin, TimeOrigin::kGuessed);
  EXPECT_EQ(events_.event(1).time_origin, TimeOrigin::kStated);
}

}  // namespace
}  // namespace carillon
