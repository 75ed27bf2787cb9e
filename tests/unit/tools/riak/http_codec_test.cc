#include "tools/riak/http_codec.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace carillon::riak {
namespace {

StatusOr<Request> ParseGet(std::string_view target, std::string_view host = "127.0.0.1:8098") {
  IncomingRequest http;
  http.Begin("GET", target);
  http.AddHeader("Host", host);
  return ParseHttpRequest(http);
}

TEST(RiakHttpTest, AllPathsOfAKeyMeanTheSame) {
  for (const char* target :
       {"/riak/data/7:1:c:WEB::chunk0", "/riak/data/7%3A1%3ac%3AWEB%3A%3Achunk0/",
        "/buckets/data/keys/7:1:c:WEB::chunk0?r=2&what=%",
        "/types/default/buckets/data/keys/7:1:c:WEB::chunk0?"}) {
    const StatusOr<Request> request = ParseGet(target);
    ASSERT_TRUE(request.ok()) << target;
    EXPECT_EQ(request->kind, Request::Kind::kGet);
    EXPECT_EQ(request->KeyText(), "7:1:c:WEB::chunk0");
  }
}

TEST(RiakHttpTest, TheHostMustBeThisMachine) {
  for (const char* host : {"localhost", "localhost:1", "127.0.0.1", "[::1]", "[::1]:8098", ""}) {
    EXPECT_TRUE(ParseGet("/ping", host).ok()) << host;
  }
  for (const char* host : {"example.test", "127.0.0.1.example.test:8098"}) {
    EXPECT_EQ(ErrorReply(ParseGet("/ping", host).status()).status, 403) << host;
  }
}

TEST(RiakHttpTest, PagesOfKeysMakeOneObjectOrOneEach) {
  const auto body_of = [](std::string_view target) {
    const Request request = *ParseGet(target);
    KeyListBody body;
    std::string text = body.Next(request, {.keys = {}, .next_from = Epoch(1)});
    text += body.Next(request, {.keys = {"a", "b"}, .next_from = Epoch(2)});
    return text + body.Next(request, {.keys = {"c"}});
  };
  EXPECT_EQ(body_of("/buckets/data/keys?keys=true"), R"({"keys":["a","b","c"]})");
  EXPECT_EQ(body_of("/riak/data?keys=stream&props=false"),
            R"({"keys":[]}{"keys":["a","b"]}{"keys":["c"]})");
  EXPECT_THAT(body_of("/riak/data?keys=true"),
              ::testing::MatchesRegex(R"(\{"props":\{.*\},"keys":\["a","b","c"\]\})"));
}

}  // namespace
}  // namespace carillon::riak
