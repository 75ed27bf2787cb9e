// What a hostile, slow, or greedy client meets.
#include <sys/socket.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <zlib.h>

#include "base/text/base64.h"
#include "collector/dialects/form.h"
#include "tests/unit/collector/edge/edge_fixture.h"

namespace carillon {
namespace {

using std::chrono::milliseconds;
using testing::HasSubstr;
using testing::IsEmpty;

class EdgeLimitsTest : public EdgeTest {
 protected:
  // The answer to these bytes; the connection must end after it.
  int StatusOf(std::string_view bytes) {
    RawClient client(port_);
    EXPECT_TRUE(client.Send(bytes));
    const int status = client.Read().status;
    EXPECT_TRUE(client.IsClosedByServer());
    return status;
  }
};

TEST_F(EdgeLimitsTest, RefusesWhatIsMeantToBeUnderstoodTwoWays) {
  const std::string start = "POST /v1/events HTTP/1.1\r\nHost: a\r\n";
  EXPECT_EQ(StatusOf(start + "Content-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n{}"), 400);
  EXPECT_EQ(StatusOf(start + "Transfer-Encoding: chunked\r\nContent-Length: 2\r\n\r\n{}"), 400);
  EXPECT_EQ(StatusOf(start + "Content-Length: 2\r\nContent-Length: 2\r\n\r\n{}"), 400);
  EXPECT_EQ(StatusOf(start + "Content-Length: 2\r\nContent-Length: 3\r\n\r\n{}"), 400);
  EXPECT_EQ(StatusOf(start + "Content-Length: 2, 2\r\n\r\n{}"), 400);
  EXPECT_EQ(StatusOf(start + "Content-Length: -2\r\n\r\n{}"), 400);
  EXPECT_EQ(StatusOf(start + "Transfer-Encoding: gzip\r\n\r\n{}"), 501);
  EXPECT_EQ(StatusOf(start + "Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n"), 501);
  EXPECT_EQ(StatusOf(start + "Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n\r\n"),
            400);
  EXPECT_EQ(StatusOf(start + "X-A: b\r\n folded\r\n\r\n"), 400);
  EXPECT_EQ(StatusOf(start + "Content-Length : 2\r\n\r\n{}"), 400);
  EXPECT_EQ(StatusOf("POST /v1/events HTTP/1.1\nHost: a\n\n"), 400);
  EXPECT_EQ(StatusOf("POST /v1/events HTTP/1.1\r\n\r\n"), 400);
  EXPECT_EQ(StatusOf(start + "Host: b\r\n\r\n"), 400);
  EXPECT_EQ(StatusOf("GET /livez\r\n\r\n"), 400);
  EXPECT_EQ(StatusOf(start + "Transfer-Encoding: chunked\r\n\r\nzz\r\n"), 400);
  EXPECT_EQ(StatusOf(std::string(1000, '\0')), 400);
  EXPECT_EQ(StatusOf("\x16\x03\x01\x02 a TLS hello\r\n\r\n"), 400);
  EXPECT_THAT(intake_.events(), IsEmpty());
}

TEST_F(EdgeLimitsTest, RefusesAHeaderThatIsTooLarge) {
  const std::string start = "GET /livez HTTP/1.1\r\nHost: a\r\n";
  EXPECT_EQ(StatusOf(start + "X-Filler: " + std::string(70'000, 'x')), 431);
  EXPECT_EQ(StatusOf("GET /" + std::string(70'000, 'x')), 431);
  std::string many;
  for (int i = 0; i < 200; ++i) many += "X-A: b\r\n";
  EXPECT_EQ(StatusOf(start + many + "\r\n"), 431);
}

// mixpanel 0.24 for Node.js sends an event as a GET, whatever its size.
TEST_F(EdgeLimitsTest, TakesAnEventInTheTargetOfAGet) {
  const std::string event =
      R"({"event":"a","properties":{"text":")" + std::string(30'000, 'x') + R"("}})";
  EXPECT_EQ(StatusOf("GET /track?data=" + ToBase64(event) +
                     " HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"),
            200);
  EXPECT_EQ(intake_.events().size(), 1u);
}

TEST_F(EdgeLimitsTest, RefusesABodyThatIsTooLargeBeforeReadingIt) {
  const std::string start = "POST /v1/events HTTP/1.1\r\nHost: a\r\n";
  EXPECT_EQ(StatusOf(start + "Content-Length: 20971521\r\n\r\n"), 413);
  EXPECT_EQ(StatusOf(start + "Content-Length: 99999999999999999999\r\n\r\n"), 400);
  EXPECT_EQ(StatusOf(start + "Transfer-Encoding: chunked\r\n\r\n1400001\r\n"), 413);
  EXPECT_EQ(StatusOf(start + "Transfer-Encoding: chunked\r\n\r\nffffffffffffffff\r\n"), 413);
}

TEST_F(EdgeLimitsTest, TakesABodyOfTheLargestSize) {
  EdgeLimits limits;
  limits.max_body_bytes = 1u << 20;
  StartEdge(limits);
  std::string body = "{\"a\":\"" + std::string((1u << 20) - 8, 'x') + "\"}";
  EXPECT_EQ(body.size(), 1u << 20);
  EXPECT_EQ(Post(body).status, 200);
  body += " ";
  EXPECT_EQ(Post(body).status, 413);
}

TEST_F(EdgeLimitsTest, ClosesAConnectionThatIsSilentOrSlow) {
  EdgeLimits limits;
  limits.header_timeout = milliseconds(100);
  limits.body_timeout = milliseconds(100);
  limits.min_body_bytes_per_second = 1u << 30;
  limits.idle_timeout = milliseconds(100);
  StartEdge(limits);
  RawClient silent(port_);
  EXPECT_TRUE(silent.IsClosedByServer());
  EXPECT_EQ(StatusOf("POST /v1/events HT"), 408);
  RawClient idle(port_);
  EXPECT_EQ(idle.Ask("GET", "/livez").status, 200);
  EXPECT_TRUE(idle.IsClosedByServer());
}

TEST_F(EdgeLimitsTest, RefusesABodyThatComesTooSlowly) {
  EdgeLimits limits;
  limits.body_timeout = milliseconds(1100);
  limits.min_body_bytes_per_second = 1024;
  StartEdge(limits);
  EXPECT_EQ(StatusOf("POST /v1/events HTTP/1.1\r\nHost: a\r\nContent-Length: 100\r\n\r\n{"), 408);
}

TEST_F(EdgeLimitsTest, AsksForTheBodyOfThoseWhoWait) {
  RawClient client(port_);
  ASSERT_TRUE(
      client.Send("POST /v1/events HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\n"
                  "Content-Length: 2\r\n\r\n"));
  EXPECT_EQ(client.Read().status, 100);
  ASSERT_TRUE(client.Send("{}"));
  EXPECT_EQ(client.Read().status, 200);
  ASSERT_TRUE(
      client.Send("POST /v1/events HTTP/1.1\r\nHost: a\r\nExpect: 100-Continue\r\n"
                  "Content-Length: 2\r\n\r\n"));
  EXPECT_EQ(client.Read().status, 100);
}

TEST_F(EdgeLimitsTest, KeepsAnIdleConnectionLongerThanALoadBalancer) {
  EXPECT_GT(EdgeLimits().idle_timeout, std::chrono::seconds(600));  // Google's
  EdgeLimits limits;
  limits.max_connections = 100;
  limits.idle_timeout = std::chrono::seconds(105);
  limits.least_idle_timeout = std::chrono::seconds(5);
  EXPECT_EQ(IdlePatience(limits, 1), std::chrono::seconds(105));
  EXPECT_EQ(IdlePatience(limits, 75), std::chrono::seconds(105));
  EXPECT_EQ(IdlePatience(limits, 90), std::chrono::seconds(45));
  EXPECT_EQ(IdlePatience(limits, 100), std::chrono::seconds(5));
  limits.idle_timeout = std::chrono::seconds(1);
  EXPECT_EQ(IdlePatience(limits, 100), std::chrono::seconds(1));
}

TEST_F(EdgeLimitsTest, GivesIdleConnectionsUpWhenTheyRunShort) {
  EdgeLimits limits;
  limits.max_connections = 2;
  limits.least_idle_timeout = milliseconds(50);
  StartEdge(limits);
  RawClient first(port_);
  EXPECT_EQ(first.Ask("GET", "/livez").status, 200);
  RawClient second(port_);
  EXPECT_EQ(second.Ask("GET", "/livez").status, 200);
  EXPECT_TRUE(first.IsClosedByServer());
}

TEST_F(EdgeLimitsTest, TurnsConnectionsBeyondTheLimitAway) {
  EdgeLimits limits;
  limits.max_connections = 1;
  StartEdge(limits);
  RawClient first(port_);
  EXPECT_EQ(first.Ask("GET", "/livez").status, 200);
  RawClient second(port_);
  EXPECT_EQ(second.Read().status, 503);
  EXPECT_EQ(first.Ask("GET", "/livez").status, 200);
}

TEST_F(EdgeLimitsTest, BoundsTheBytesOfAllBodies) {
  EdgeLimits limits;
  limits.max_bodies_bytes = 1000;
  StartEdge(limits);
  EXPECT_EQ(Post("{\"a\":\"" + std::string(900, 'x') + "\"}").status, 200);
  EXPECT_EQ(Post("{\"a\":\"" + std::string(2000, 'x') + "\"}").status, 503);
  EXPECT_EQ(Post("{\"a\":\"" + std::string(900, 'x') + "\"}").status, 200);
}

TEST_F(EdgeLimitsTest, BoundsWhatBodiesBecomeWhenTheyAreUnpacked) {
  EdgeLimits limits;
  limits.max_bodies_bytes = 100'000;
  StartEdge(limits);
  // "gzip" of 200,000 spaces and "{}".
  z_stream stream{};
  ASSERT_EQ(::deflateInit2(&stream, 9, Z_DEFLATED, 15 + 16, 8, Z_DEFAULT_STRATEGY), Z_OK);
  std::string text(200'000, ' ');
  text += "{}";
  std::string packed(10'000, '\0');
  stream.next_in = reinterpret_cast<Bytef*>(text.data());
  stream.avail_in = static_cast<uInt>(text.size());
  stream.next_out = reinterpret_cast<Bytef*>(packed.data());
  stream.avail_out = static_cast<uInt>(packed.size());
  ASSERT_EQ(::deflate(&stream, Z_FINISH), Z_STREAM_END);
  packed.resize(stream.total_out);
  ::deflateEnd(&stream);
  EXPECT_EQ(Post(packed, "Content-Encoding: gzip\r\n").status, 503);
  EXPECT_EQ(Post("{}").status, 200);
}

TEST_F(EdgeLimitsTest, StopsReadingAClientThatPipelinesTooMuch) {
  EdgeLimits limits;
  limits.max_pipelined = 4;
  StartEdge(limits);
  intake_.Hold();
  RawClient client(port_);
  const std::string one = "POST /v1/events HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n{}";
  std::string all;
  for (int i = 0; i < 100; ++i) all += one;
  ASSERT_TRUE(client.Send(all));
  ASSERT_TRUE(intake_.AwaitHeld(4));
  EXPECT_EQ(host_->under_way(), 4u);
  intake_.Release();
  for (int i = 0; i < 100; ++i) ASSERT_EQ(client.Read().status, 200) << i;
}

TEST_F(EdgeLimitsTest, RefusesACodingItDoesNotKnow) {
  EXPECT_EQ(Post("{}", "Content-Encoding: lz4\r\n").status, 415);
  EXPECT_EQ(Post("{}", "Content-Encoding: br\r\n").status, 400);
  EXPECT_EQ(Post("{}", "Content-Encoding: gzip\r\n").status, 400);
  EXPECT_EQ(Post("{}", "Content-Encoding: gzip, gzip\r\n").status, 415);
  EXPECT_EQ(Post("{}", "Content-Encoding: identity\r\n").status, 200);
}

}  // namespace
}  // namespace carillon
