#include "server/http/follow_stream.h"

#include <thread>

#include <gmock/gmock.h>

#include "net/http/loop_poster.h"
#include "tests/sim/support/simulated_clock.h"
#include "tests/unit/server/http/http_fixture.h"

namespace carillon {
namespace {

using testing::AllOf;
using testing::HasSubstr;

class FollowTest : public HttpTest {
 protected:
  // Asks, and reads the head.
  static std::string Begin(RawClient* client, std::string_view query) {
    client->Send(
        fmt::format("GET /v1/events?follow=1{} HTTP/1.1\r\nHost: localhost\r\n\r\n", query));
    return client->ReadHead();
  }
};

TEST_F(FollowTest, SendsTheHeadAtOnceAndEachEventWhenItIsCommitted) {
  RawClient client(port());
  EXPECT_THAT(Begin(&client, "&with=key"),
              AllOf(HasSubstr("200 OK"), HasSubstr("X-Accel-Buffering: no")));
  const std::uint64_t epoch = now();
  Store(epoch, 0, "{\"n\":1}\n");
  EXPECT_EQ(
      client.ReadChunk(),
      fmt::format("{{\"epoch\":{},\"key\":\"{}\",\"event\":{{\"n\":1}}}}\n", epoch, Key(epoch, 0)));
  Store(epoch, 1, "{\"n\":2}\n");
  EXPECT_THAT(client.ReadChunk(), HasSubstr("{\"n\":2}"));
}

TEST_F(FollowTest, SendsOnlyWhatIsAskedForAndEndsAtTheLimit) {
  RawClient client(port());
  Begin(&client, "&type=API&where=ms+>+5&limit=2");
  Store(now(), 0, "{\"ms\":9}\n", "WEB");
  Store(now(), 1, "{\"ms\":1}\n{\"ms\":7}\n", "API");
  EXPECT_EQ(client.ReadChunk(), "{\"ms\":7}\n");
  Store(now(), 2, "{\"ms\":8}\n{\"ms\":10}\n", "API");
  EXPECT_EQ(client.ReadChunk(), "{\"ms\":8}\n");
  EXPECT_EQ(client.ReadChunk(), "") << "the last chunk";
}

TEST_F(FollowTest, SendsALateEventButNotTheOthersOfItsSecond) {
  const std::uint64_t epoch = now() - 2 * kDaySeconds;
  Store(epoch, 0, "{\"n\":1}\n");
  RawClient client(port());
  Begin(&client, "");
  Store(epoch, 1, "{\"n\":2}\n");
  EXPECT_EQ(client.ReadChunk(), "{\"n\":2}\n");
}

TEST_F(FollowTest, SendsASpaceWhenItHasBeenSilent) {
  const std::uint64_t epoch = now();
  SimulatedClock clock(epoch);
  LoopPoster poster;
  FollowService follow(AskOf(core_->node()), &clock);
  const RouteContext context{
      .core = core_.get(), .clock = &clock, .poster = &poster, .follow = &follow};
  FollowStream stream(context, {.tail = {.bucket = "events", .from = Epoch(epoch)}}, {});
  using Kind = BodyStream::Piece::Kind;
  while (stream.Next([] {}).kind == Kind::kLater) std::this_thread::yield();  // until the head
  EXPECT_EQ(stream.Next([] {}).kind, Kind::kLater);
  clock.Advance(
      std::chrono::duration_cast<std::chrono::seconds>(FollowRequest::kMaxSilence).count());
  EXPECT_EQ(stream.Next([] {}).bytes.view(), " ");
  EXPECT_EQ(stream.Next([] {}).kind, Kind::kLater);
}

TEST_F(FollowTest, SaysWhatIsWrongBeforeItBegins) {
  RawClient client(port());
  EXPECT_EQ(client.Ask("GET", "/v1/events?follow=1&bucket=none").status, 404);
  EXPECT_EQ(client.Ask("GET", "/v1/events?follow=1&where=ms+>").status, 400);
  EXPECT_EQ(client.Ask("GET", "/v1/events?follow=1&cell=a/b").status, 400);
  EXPECT_EQ(client.Ask("GET", "/v1/events?notices=1").status, 400);
}

TEST_F(FollowTest, GivesItsPlaceBackWhenTheClientGoes) {
  HttpLimits limits;
  limits.max_followers = 1;
  StartServer(limits);
  RawClient other(port());
  {
    RawClient first(port());
    Begin(&first, "");
    EXPECT_EQ(other.Ask("GET", "/v1/events?follow=1").status, 429);
  }
  // Nothing is committed: that the client has gone shows all the same.
  std::string head;
  while (!head.contains("200 OK")) {
    RawClient next(port());
    head = Begin(&next, "");
  }
}

TEST_F(FollowTest, EndsWhenTheServerStops) {
  RawClient client(port());
  Begin(&client, "");
  server_->Stop();
  EXPECT_TRUE(client.IsClosedByServer());
}

}  // namespace
}  // namespace carillon
