#include "tools/riak/sereal.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <simdjson.h>

#include "base/coding.h"
#include "base/random.h"

// riak_test.py compares both directions with Perl's Sereal, in all versions and compressions.
namespace carillon::riak {
namespace {

using namespace std::string_literals;
using ::testing::HasSubstr;

Bytes Document(const Bytes& body) {
  return "=\xf3rl\x03\x00"s + body;
}

std::string JsonOrError(const Bytes& document) {
  const StatusOr<std::string> json = SerealToJson(document);
  return json.ok() ? *json : std::string(Message(json.status()));
}

TEST(SerealTest, ReadsScalars) {
  EXPECT_EQ(JsonOrError(Document("\x48\x0f\x10\x20\xac\x02\x21\x21\x22\0\0\xc0\x3f\x25\x3b\x34"s)),
            "[15,-16,300,-17,1.5,null,true,false]");
}

TEST(SerealTest, SortsKeysAndFollowsCopies) {
  // {b => 1, a => 2}, and a hash whose key is a copy of "b" at offset 3.
  EXPECT_EQ(JsonOrError(Document("\x42\x52\x61"
                                 "b\x01\x61"
                                 "a\x02\x51\x2f\x03\x05")),
            R"([{"a":2,"b":1},{"b":5}])");
}

TEST(SerealTest, OffsetsOfVersionOneCountFromTheMagic) {
  EXPECT_EQ(JsonOrError("=srl\x01\x00\x42\x61x\x2f\x07"s), R"(["x","x"])");
}

TEST(SerealTest, ReadsBytesAsUtf8OrElseAsLatin1) {
  EXPECT_EQ(JsonOrError(Document("\x42\x62\xc3\xa9\x62\xe9\n")), "[\"é\",\"é\\n\"]");
}

TEST(SerealTest, RefusesWhatJsonCannotHold) {
  EXPECT_THAT(JsonOrError(Document("\x28\xab\x01\x29\x02")), HasSubstr("cycle"));
  EXPECT_THAT(JsonOrError(Document("\x31\x61x\x60")), HasSubstr("tag 0x31"));
  EXPECT_THAT(JsonOrError(Document("\x22\0\0\x80\x7f"s)), HasSubstr("inf"));
  EXPECT_THAT(JsonOrError(Document("\x27\x05\xc3\xa9\xed\xa0\xbd")), HasSubstr("not Unicode"));
  EXPECT_THAT(JsonOrError(Document("\x52\x61x\x01\x61x\x02")), HasSubstr("key twice"));
  EXPECT_THAT(JsonOrError("=\xf3rl\x03\x02\x01\x05\x05"), HasSubstr("user data"));
}

TEST(SerealTest, RefusesMalformedDocuments) {
  EXPECT_THAT(JsonOrError(Document("\x2b\xff\xff\xff\xff\xff\xff\x01")), HasSubstr("cut short"));
  EXPECT_THAT(JsonOrError(Document("\x41\x2f\x02")), HasSubstr("no earlier value"));
  EXPECT_THAT(JsonOrError(Document("\x01\x01")), HasSubstr("bytes follow"));
  EXPECT_THAT(JsonOrError(Document("\x51\x01\x01")), HasSubstr("not a string"));
  EXPECT_THAT(JsonOrError("=\xf3rl\x09\x00\x01"s), HasSubstr("version 9"));
  EXPECT_THAT(JsonOrError("=\xf3rl\x33\x00\xff\xff\xff\x7f\x01x"s), HasSubstr("more than"));
  EXPECT_THAT(JsonOrError("=\xf3rl\x23\x00\x05\xff\xff\xff\x7fx"s), HasSubstr("more than"));
  EXPECT_THAT(JsonOrError(Document(Bytes(kMaxSerealDepth + 1, '\x41') + "\x01")),
              HasSubstr("levels"));
}

TEST(SerealTest, SharedReferencesCannotExplode) {
  constexpr int kDoublings = 40;
  Bytes body = "\x2b";
  PutVarint(&body, kDoublings + 1);
  std::size_t before = body.size() + 1;
  body += '\x01';
  for (int i = 0; i < kDoublings; ++i) {
    const std::size_t here = body.size() + 1;
    body += '\x42';
    for (int twice = 0; twice < 2; ++twice) PutVarint(&(body += '\x29'), before);
    before = here;
  }
  EXPECT_THAT(JsonOrError(Document(body)), HasSubstr("bytes of JSON"));
}

constexpr std::string_view kSortedEvent =
    R"({"a":[0,15,16,-1,-9223372036854775808,18446744073709551615,0.1,1e+300,true,false,null],)"
    R"("b":{"":"a string of more than thirty-one bytes","é":"\"\n😀"},)"
    R"("c":[1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16],"d":{},"e":[]})";

TEST(SerealTest, ReadsWhatItWrites) {
  const std::string event(kSortedEvent);
  EXPECT_EQ(JsonOrError(EventsToSereal(event + "\n" + event + "\n")),
            "[" + event + "," + event + "]");
  EXPECT_EQ(JsonOrError(EventsToSereal("")), "[]");
}

TEST(SerealTest, WritesOtherLinesAndHugeIntegersAsStrings) {
  EXPECT_EQ(JsonOrError(EventsToSereal("plain text\n{\"a\":\n{ \"n\": 99999999999999999999 }\n")),
            R"(["plain text","{\"a\":",{"n":"99999999999999999999"}])");
}

TEST(SerealTest, AChangedDocumentGivesValidJsonOrAnError) {
  const Bytes whole = EventsToSereal(kSortedEvent);
  Random random(41);
  simdjson::dom::parser parser;
  int accepted = 0;
  for (int round = 0; round < 20'000; ++round) {
    Bytes changed = whole;
    for (int i = 0; i < 2; ++i) changed[random.Below(changed.size())] = random.Below(256);
    const StatusOr<std::string> json = SerealToJson(changed);
    if (!json.ok()) continue;
    ++accepted;
    ASSERT_EQ(parser.parse(*json).error(), simdjson::SUCCESS) << *json;
  }
  EXPECT_GT(accepted, 1000);
}

}  // namespace
}  // namespace carillon::riak
