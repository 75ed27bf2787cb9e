#include "server/http/request_guard.h"

#include <gmock/gmock.h>

#include "server/http/router.h"
#include "tests/unit/server/http/http_fixture.h"

namespace carillon {
namespace {

using testing::HasSubstr;

constexpr HttpRoute kPutBucket{"PUT", "/v1/buckets/", "put_bucket", 100, nullptr};
constexpr HttpRoute kPause{"POST", "/v1/ring/pause", "ring_pause",
                           100,    nullptr,          RouteKind::kRingChange};

constexpr HttpRoute kQuery{"POST", "/v1/query", "query", 100, nullptr, RouteKind::kQuestion};

constexpr HttpRoute kRead{"GET", "/v1/events", "events", 0, nullptr};
constexpr HttpRoute kReady{"GET", "/readyz", "readyz", 0, nullptr};

// What it answers: 200 stands for the route's own answer.
int Ask(const HttpRoute& route, const RequestSource& source, bool is_private = true) {
  const RequestGuard guard({.configured = {"bells.example.com"}, .own = {"db1"}}, is_private);
  const auto refusal = guard.Refusal(route, source);
  return refusal ? refusal->status : 200;
}

RequestSource From(std::string host, std::optional<std::string> origin = {}) {
  return {.host = std::move(host),
          .content_type = "application/json; charset=utf-8",
          .origin = std::move(origin),
          .is_local = true};
}

TEST(RequestGuardTest, LetsProgramsChangeBucketsFromAnywhere) {
  RequestSource source = From("10.0.0.1:7481");
  source.is_local = false;
  source.content_type = "";
  EXPECT_EQ(Ask(kPutBucket, source, false), 200);
}

TEST(RequestGuardTest, NeedsAKnownHostOrALoginForEveryRouteWithData) {
  for (HttpRoute route : NodeRoutes()) {
    route.kind = RouteKind::kChange;  // changes of the ring have more conditions
    const bool is_open = route.name == "livez" || route.name == "readyz" ||
                         route.name == "healthz" || route.name == "web" || route.name == "login";
    RequestSource source = From("page.example:7481");
    EXPECT_EQ(Ask(route, source), is_open ? 200 : 403) << route.name;
    source.is_logged_in = true;
    EXPECT_EQ(Ask(route, source), 200) << route.name;
  }
  EXPECT_EQ(Ask(kQuery, From("page.example:7481", "http://page.example:7481")), 403);
  EXPECT_EQ(Ask(kReady, From("balancer")), 200);
  for (const char* host :
       {"localhost", "127.0.0.1:1", "[::1]", "DB1:7481", "bells.example.com", ""}) {
    EXPECT_EQ(Ask(kRead, From(host)), 200) << host;
  }
  for (const char* host :
       {"db1.page.example", "localhost.page.example", "127.0.0.1.page.example"}) {
    EXPECT_EQ(Ask(kRead, From(host)), 403) << host;
  }
}

TEST(RequestGuardTest, LetsOnlyPagesOfTheNodeChangeAnything) {
  for (const HttpRoute& route : {kPutBucket, kPause}) {
    EXPECT_EQ(Ask(route, From("127.0.0.1:7481", "http://127.0.0.1:7481")), 200);
    EXPECT_EQ(Ask(route, From("localhost:7481", "http://localhost:7481")), 200);
    EXPECT_EQ(Ask(route, From("[::1]:7481", "http://[::1]:7481")), 200);
    for (const char* origin : {"http://evil.example", "http://127.0.0.1:8000", "null", "",
                               "https://127.0.0.1", "file://127.0.0.1:7481"}) {
      EXPECT_EQ(Ask(route, From("127.0.0.1:7481", origin)), 403) << origin;
    }
  }
}

TEST(RequestGuardTest, RefusesANameThatSomebodyElsePointedHere) {
  const auto rebound = From("evil.example:7481", "http://evil.example:7481");
  EXPECT_EQ(Ask(kPutBucket, rebound), 403);
  EXPECT_EQ(Ask(kPause, rebound), 403);
  EXPECT_EQ(Ask(kPause, From("evil.example:7481")), 403);
  EXPECT_EQ(Ask(kPause, From("")), 403);
}

TEST(RequestGuardTest, KnowsTheNameOfAProxyThatPassesTheHostOn) {
  EXPECT_EQ(Ask(kPause, From("bells.example.com", "https://bells.example.com")), 200);
  EXPECT_EQ(Ask(kPause, From("Bells.Example.com:443", "https://bells.example.com")), 200);
  EXPECT_EQ(Ask(kPause, From("127.0.0.1:7481", "https://bells.example.com")), 403);
  RequestSource forwarded = From("127.0.0.1:7481");
  forwarded.is_forwarded = true;
  EXPECT_EQ(Ask(kPause, forwarded), 403);
  forwarded.host = "db1";
  EXPECT_EQ(Ask(kPause, forwarded), 403);
  forwarded.host = "bells.example.com";
  EXPECT_EQ(Ask(kPause, forwarded), 200);
}

TEST(RequestGuardTest, LetsPagesAskBehindAnyProxyButOnlyByJson) {
  RequestSource source = From("127.0.0.1:7481", "https://dashboards.example.com");
  source.is_forwarded = true;
  EXPECT_EQ(Ask(kQuery, source, false), 200);
  source.content_type = "text/plain";
  EXPECT_EQ(Ask(kQuery, source), 415);
  source.origin.reset();
  EXPECT_EQ(Ask(kQuery, source), 200);
}

TEST(RequestGuardTest, LetsTheRingBeChangedFromThisMachineAloneAndByJson) {
  EXPECT_EQ(Ask(kPause, From("127.0.0.1:7481"), false), 403);
  RequestSource source = From("127.0.0.1:7481");
  source.is_local = false;
  EXPECT_EQ(Ask(kPause, source), 403);
  source = From("127.0.0.1:7481");
  source.content_type = "text/plain";
  EXPECT_EQ(Ask(kPause, source), 415);
}

TEST_F(HttpTest, ShowsTheRingAndChangesItByThePlanThatWasShown) {
  RawClient client(port());
  const std::string headers = "Content-Type: application/json\r\n";
  const auto ask = [&](const std::string& verb, const std::string& body) {
    return client.Ask("POST", "/v1/ring/" + verb, body, headers);
  };
  EXPECT_THAT(client.Ask("GET", "/v1/ring").body, HasSubstr(R"("problems":[])"));
  EXPECT_EQ(ask("stage", R"({"verb":"explode","words":[]})").status, 400);
  EXPECT_EQ(ask("stage", R"({"verb":"leave","words":["nobody"]})").status, 404);
  EXPECT_EQ(ask("plan", "{}").status, 409) << "nothing is staged";
  const auto staged = ask("stage", R"({"verb":"weight","words":["node1","200"]})");
  EXPECT_EQ(staged.status, 200) << staged.body;
  EXPECT_THAT(client.Ask("GET", "/v1/ring").body, HasSubstr(R"("staged":["weight node1 200"])"));
  const auto plan = ask("plan", "{}");
  ASSERT_EQ(plan.status, 200) << plan.body;
  const std::string id = plan.body.substr(plan.body.find(R"("plan":")") + 8, 36);
  EXPECT_EQ(ask("commit", "{}").status, 400);
  EXPECT_EQ(ask("commit", R"({"plan":"0b5f8a52-0000-4000-8000-000000000000"})").status, 409);
  EXPECT_EQ(ask("commit", R"({"plan":")" + id + "\"}").status, 200);
  EXPECT_THAT(client.Ask("GET", "/v1/ring/history?count=1").body, HasSubstr(R"("version":)"));
  EXPECT_EQ(ask("pause", "{}").status, 200);
  EXPECT_EQ(ask("pause", "").status, 409) << "it is paused already";
  EXPECT_EQ(ask("resume", "{}").status, 200);
  EXPECT_EQ(client.Ask("GET", "/v1/ring/transfers").status, 200);
}

}  // namespace
}  // namespace carillon
