#include "collector/dialects/device_clock.h"

#include "tests/unit/collector/dialects/dialect_fixture.h"

namespace carillon {
namespace {

constexpr std::int64_t kOneSecond = 1'000'000;
// When the requests of the fixture come: 2023-11-14T22:15:00Z.
constexpr std::int64_t kReceived = 1'700'000'100 * kOneSecond;

TEST(DeviceClockTest, MovesTimesByWhatTheClockIsOff) {
  const DeviceClock ahead(kReceived + 3'600 * kOneSecond, kReceived);
  EXPECT_TRUE(ahead.is_off());
  EXPECT_EQ(ahead.TrueTime(kReceived + 3'590 * kOneSecond), kReceived - 10 * kOneSecond);
  EXPECT_EQ(ahead.TrueTime(std::nullopt), std::nullopt);
  // A device that began at 1970 when it was switched on.
  const DeviceClock reset(50 * kOneSecond, kReceived);
  EXPECT_EQ(reset.TrueTime(40 * kOneSecond), kReceived - 10 * kOneSecond);
}

TEST(DeviceClockTest, TakesASmallDifferenceAndNonsenseAsARightClock) {
  constexpr std::int64_t kMost = DeviceClock::kToleranceUs;
  for (const std::optional<std::int64_t> sent :
       {std::optional<std::int64_t>(), std::optional(kReceived - kMost),
        std::optional(kReceived + kMost), std::optional<std::int64_t>(-1),
        std::optional(std::numeric_limits<std::int64_t>::max()),
        std::optional(std::numeric_limits<std::int64_t>::min())}) {
    const DeviceClock clock(sent, kReceived);
    EXPECT_FALSE(clock.is_off());
    EXPECT_EQ(clock.TrueTime(7), 7);
  }
  const DeviceClock off(kReceived + kMost + 1, kReceived);
  EXPECT_TRUE(off.is_off());
  EXPECT_EQ(off.TrueTime(std::numeric_limits<std::int64_t>::min()),
            std::numeric_limits<std::int64_t>::min());
  EXPECT_EQ(off.TrueTime(0), 0);
}

// Each device is a day behind, and sent the request 10 s after the event.
class DeviceTimesTest : public DialectTest {
 protected:
  void ExpectTrueTime(const TestRequest& request) {
    ASSERT_TRUE(Send(request).ok()) << Message(status_);
    ASSERT_EQ(events_.size(), 1u);
    EXPECT_EQ(Time(0), kReceived - 10 * kOneSecond) << request.target;
  }
};

TEST_F(DeviceTimesTest, OfSegment) {
  ExpectTrueTime(TestRequest(
      "POST /v1/batch", {},
      R"({"batch":[{"type":"track","messageId":"m","timestamp":"2023-11-13T22:14:50.000Z",)"
      R"("writeKey":"wk"}],"sentAt":"2023-11-13T22:15:00.000Z"})"));
  EXPECT_EQ(Json(0), R"({"type":"track","messageId":"m","timestamp":"2023-11-14T22:14:50.000Z",)"
                     R"("originalTimestamp":"2023-11-13T22:14:50.000Z"})");
  // RudderStack's have it in each message, and no `timestamp`.
  ExpectTrueTime(TestRequest(
      "POST /v1/track", {},
      R"({"originalTimestamp":"2023-11-13T22:14:50.000Z","sentAt":"2023-11-13T22:15:00.000Z"})"));
  EXPECT_EQ(
      Json(0),
      R"({"originalTimestamp":"2023-11-13T22:14:50.000Z","sentAt":"2023-11-13T22:15:00.000Z"})");
}

TEST_F(DeviceTimesTest, OfPostHog) {
  const std::string event = R"({"event":"a","timestamp":"2023-11-13T22:14:50.000Z"})";
  ExpectTrueTime(TestRequest("POST /batch/", {},
                             R"({"batch":[)" + event + R"(],"sent_at":"2023-11-13T22:15:00Z"})"));
  EXPECT_EQ(Json(0), R"({"event":"a","timestamp":"2023-11-14T22:14:50.000Z",)"
                     R"("original_timestamp":"2023-11-13T22:14:50.000Z"})");
  // posthog-js 1.455: in the query, of older ones as `_`.
  ExpectTrueTime(TestRequest("POST /e/?ip=0&sent_at=1699913700000", {}, "[" + event + "]"));
  ExpectTrueTime(TestRequest("POST /e/?ip=1&_=1699913700000", {}, event));
  // Older ones say how long ago it was, and no time.
  ExpectTrueTime(TestRequest("POST /e/", {}, R"([{"event":"a","offset":10000}])"));
}

TEST_F(DeviceTimesTest, OfOthers) {
  ExpectTrueTime(TestRequest("POST /track/?ip=1&_=1699913700000", {},
                             R"([{"event":"a","properties":{"time":1699913690}}])"));
  EXPECT_EQ(Json(0), R"({"event":"a","properties":{"time":1699913690}})");
  ExpectTrueTime(TestRequest("POST /2/httpapi", {},
                             R"({"events":[{"event_type":"a","time":1699913690000}],)"
                             R"("client_upload_time":"2023-11-13T22:15:00.000Z"})"));
  ExpectTrueTime(
      TestRequest("POST /com.snowplowanalytics.snowplow/tp2", {},
                  R"({"data":[{"e":"pv","dtm":"1699913690000","stm":"1699913700000"}]})"));
  ExpectTrueTime(TestRequest("GET /i?e=pv&dtm=1699913690000&stm=1699913700000"));
  ExpectTrueTime(TestRequest("POST /api/42/envelope/", {},
                             "{\"sent_at\":\"2023-11-13T22:15:00Z\"}\n{\"type\":\"event\"}\n"
                             "{\"timestamp\":1699913690}\n"));
}

}  // namespace
}  // namespace carillon
