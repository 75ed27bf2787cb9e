#include "tools/riak/values.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/chunk/chunk_codec.h"
#include "base/text/json_writer.h"
#include "base/text/utf8.h"
#include "tools/riak/recent_puts.h"
#include "tools/riak/sereal.h"

namespace carillon::riak {
namespace {

using ::testing::HasSubstr;

TEST(RiakValuesTest, AnArrayOfObjectsBecomesLinesAndKeepsItsNumbers) {
  const Events events =
      *EventsOfContent({.value = " [ {\"a\": \"x ],\\\"\"},\n{\"n\": 123456789012345678901234, "
                                 "\"f\": 1.50} ]\n",
                        .type = "text/plain"},
                       false);
  EXPECT_EQ(events.lines, "{\"a\":\"x ],\\\"\"}\n{\"n\":123456789012345678901234,\"f\":1.50}\n");
  EXPECT_EQ(events.count, 2U);
  EXPECT_EQ(events.why_wrapped, "");
  EXPECT_EQ(ContentOfEvents(events.lines, false),
            (Content{.value = R"([{"a":"x ],\""},{"n":123456789012345678901234,"f":1.50}])",
                     .type = "application/json"}));
}

TEST(RiakValuesTest, AnEmptyArrayHasNoEvents) {
  EXPECT_EQ(EventsOfContent({.value = "[]"}, false)->count, 0U);
  EXPECT_EQ(ContentOfEvents("", false).value, "[]");
}

TEST(RiakValuesTest, EveryOtherValueComesBackExactly) {
  for (const char* value : {"", "x", "{\"a\":1}", "[1]", "[{},2]", "[{}", "[{}]x", "[{\"a\":tru}]",
                            "[{\"a\":\"\xff\"}]", "=srl", "\"=srl\"", "\"[]\"", "\"[1]\"",
                            R"([{"riak_content_type":"a","riak_value":"AA=="}])"}) {
    for (const bool sereal : {false, true}) {
      const Content content{.value = value, .type = "a/\"b\"", .encoding = sereal ? "gzip" : ""};
      const Events events = *EventsOfContent(content, sereal);
      EXPECT_EQ(events.count, 1U) << value;
      EXPECT_NE(events.why_wrapped, "") << value;
      EXPECT_EQ(ContentOfEvents(events.lines, sereal), content) << value;
    }
  }
}

TEST(RiakValuesTest, SerealIsReadBareOrInAJsonStringAndOnlyOnRequest) {
  const Bytes lines = "{\"a\":200,\"b\":\"é\"}\n";
  const Bytes bare = EventsToSereal(lines);
  std::string characters;
  for (const char c : bare) AppendUtf8(static_cast<unsigned char>(c), &characters);
  for (const Bytes& value : {bare, JsonString(characters)}) {
    EXPECT_EQ(EventsOfContent({.value = value}, true)->lines, lines);
    EXPECT_THAT(EventsOfContent({.value = value}, false)->why_wrapped, HasSubstr("--sereal"));
  }
  EXPECT_EQ(ContentOfEvents(lines, true), (Content{.value = bare, .type = "application/sereal"}));
}

TEST(RiakValuesTest, ReturnedJsonIsAscii) {
  EXPECT_EQ(ContentOfEvents("{\"é\":\"\\\\日😀.\"}\n", false).value,
            "[{\"\\u00e9\":\"\\\\\\u65e5\\ud83d\\ude00.\"}]");
}

TEST(RiakValuesTest, ARepeatMayDifferInTheOrderOfMembersAndInEscapes) {
  const auto repeats = [](const char* value) {
    const Content content{.value = value};
    return IsRepeatedPut("{\"a\":[1,{\"x\":null,\"y\":{}}],\"b\":\"/\"}\n{}\n", content,
                         EventsOfContent(content, false)->lines);
  };
  EXPECT_TRUE(repeats(R"([{"b":"\/","a":[1,{"y":{},"x":null}]},{}])"));
  for (const char* other :
       {R"([{},{"b":"/","a":[1,{"y":{},"x":null}]}])", R"([{"b":"/","a":[1,{"y":{},"x":null}]}])",
        R"([{"b":"/","a":[{"y":{},"x":null},1]},{}])",
        R"([{"b":"/","a":[2,{"y":{},"x":null}]},{}])",
        R"([{"b":"/","a":["1",{"y":{},"x":null}]},{}])",
        R"([{"b":"/","a":[1,{"y":[],"x":null}]},{}])",
        R"([{"c":"/","a":[1,{"y":{},"x":null}]},{}])"}) {
    EXPECT_FALSE(repeats(other)) << other;
  }
}

TEST(RiakValuesTest, AValueThatAnotherGatewayWrappedCanBePutAgain) {
  const Content content{.value = EventsToSereal("{}\n")};
  EXPECT_TRUE(IsRepeatedPut(EventsOfContent(content, false)->lines, content, "{}\n"));
}

TEST(RiakValuesTest, ExpandedSerealIsChargedAndNeverWrappedForLackOfMemory) {
  Bytes lines;
  for (int i = 0; i < 20'000; ++i) lines += "{}\n";
  const Content content{.value = EventsToSereal(lines)};
  Lease enough;
  EXPECT_EQ(EventsOfContent(content, true, &enough)->lines, lines);
  EXPECT_GT(enough.size(), 8 * lines.size());
  Lease little(std::make_shared<Budget>(Budget::Options{.limit = enough.size() - 1}));
  EXPECT_EQ(EventsOfContent(content, true, &little).status().code(),
            StatusCode::kResourceExhausted);
}

TEST(RiakValuesTest, ALineThatIsNoObjectIsReturnedAsAString) {
  EXPECT_EQ(ContentOfEvents("{}\r\nsome \"text\"\n", false).value, R"([{},"some \"text\""])");
}

TEST(RiakValuesTest, AnEventHasALimit) {
  EXPECT_THAT(ToString(EventsOfContent({.value = Bytes(kMaxEventBytes, 'x')}, false).status()),
              HasSubstr("the limit is"));
}

TEST(RiakValuesTest, AListHasKeysOfItsOwnSecond) {
  const ChunkKey second = *ParseMetadataKey("7-ams-1");
  EXPECT_EQ(second.dc, "ams-1");
  const std::string a = "7:ams-1:c:WEB::chunk0";
  const std::string b = "7:ams-1:c:WEB::chunk1";
  const std::vector both = {*ParseChunkKey(a), *ParseChunkKey(b)};
  EXPECT_EQ(*ParseKeyList(b + "|" + a + "|" + b + "|\n", second), both);
  EXPECT_EQ(*ParseKeyList(JsonString(a + "|" + b), second), both);
  EXPECT_TRUE(ParseKeyList("", second)->empty());
  EXPECT_THAT(ToString(ParseKeyList(a + "|7:4:c:EMK::chunk3", second).status()),
              HasSubstr("names 7:4:c:EMK::chunk3; put that key into the list 7-4"));
  EXPECT_THAT(ToString(ParseKeyList("8:ams-1:c:WEB::chunk0", second).status()), HasSubstr("8-ams"));
  EXPECT_THAT(ToString(ParseKeyList("a,b", second).status()), HasSubstr("\"a,b\""));
  for (const char* key : {"7", "-1", "7-", "07-1", "7-a:b"}) {
    EXPECT_FALSE(ParseMetadataKey(key).ok()) << key;
  }
}

TEST(RecentPutsTest, ForgetsOldChunksAndThoseBeyondItsLimit) {
  RecentPuts recent;
  const auto chunk = [](std::uint64_t number) { return ChunkInfo{.key = {.number = number}}; };
  recent.Add(chunk(0), Instant());
  recent.Add(chunk(0), Instant());
  recent.Add(chunk(1), Instant() + RecentPuts::kLifetime);
  EXPECT_EQ(recent.Find(chunk(0).key), chunk(0));
  const Instant later = Instant() + 2 * RecentPuts::kLifetime;
  recent.Add(chunk(2), later);
  EXPECT_FALSE(recent.Find(chunk(0).key));
  EXPECT_TRUE(recent.Find(chunk(1).key));
  for (std::uint64_t i = 3; i <= RecentPuts::kMaxChunks + 1; ++i) recent.Add(chunk(i), later);
  EXPECT_FALSE(recent.Find(chunk(1).key));
  EXPECT_TRUE(recent.Find(chunk(2).key));
}

}  // namespace
}  // namespace carillon::riak
