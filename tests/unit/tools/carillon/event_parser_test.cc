#include "tools/load/event_parser.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tools/load/stream_buffer.h"

namespace carillon {
namespace {

using ::testing::HasSubstr;

class EventParserTest : public ::testing::Test {
 protected:
  // "epoch type subtype", or the error.
  std::string Parse(std::string text) {
    text_ = std::move(text);
    text_.reserve(text_.size() + kTextPadding);
    EventParser parser(rules_);
    const StatusOr<EventPlace> place = parser.Parse(text_);
    if (!place.ok()) return std::string(Message(place.status()));
    return fmt::format("{} {} {}", place->epoch, place->type, place->subtype);
  }

  FieldRules rules_;
  std::string text_;
};

TEST_F(EventParserTest, FindsTimeTypeAndSubtype) {
  EXPECT_EQ(Parse(R"({"timestamp":5,"type":"WEB","subtype":"app"})"), "5 WEB app");
}

TEST_F(EventParserTest, TakesTimesAsNumbersFractionsAndTexts) {
  EXPECT_EQ(Parse(R"({"timestamp":5.9,"type":"A"})"), "5 A ");
  EXPECT_EQ(Parse(R"({"timestamp":"5.9","type":"A"})"), "5 A ");
}

TEST_F(EventParserTest, FollowsPointersIntoTheEvent) {
  rules_.time_pointer = "/a/1/t";
  rules_.time_format.kind = TimeKind::kUnixMs;
  rules_.type_pointer = "/x~1y";
  rules_.subtype_pointer = "/m~0n";
  EXPECT_EQ(Parse(R"({"a":[0,{"t":7500}],"x/y":"T","m~n":"s"})"), "7 T s");
}

TEST_F(EventParserTest, TakesTheFirstOfSeveralTimesThatAnEventHas) {
  rules_.time_pointer = "/time,/a,b,/created";
  EXPECT_EQ(Parse(R"({"created":7,"time":5,"type":"T"})"), "5 T ");
  EXPECT_EQ(Parse(R"({"created":7,"time":null,"type":"T"})"), "7 T ");
  EXPECT_EQ(Parse(R"({"created":7,"a,b":6,"type":"T"})"), "6 T ");
  EXPECT_EQ(Parse(R"({"timestamp":7,"type":"T"})"), "no field /time,/a,b,/created for the time");
}

TEST_F(EventParserTest, KnowsTheTimesThatCollectorsKnow) {
  EXPECT_EQ(Parse(R"({"time":"2026-12-18T15:00:01Z","type":"T"})"), "1797606001 T ");
  EXPECT_EQ(Parse(R"({"time":7,"@timestamp":1797606001,"type":"T"})"), "1797606001 T ");
  EXPECT_EQ(Parse(R"({"time":1797606001,"timestamp":5,"type":"T"})"), "5 T ");
  EXPECT_THAT(Parse(R"({"time":0.35,"type":"T"})"), HasSubstr("no field /timestamp"));
}

TEST_F(EventParserTest, TakesNamesInUpperCaseWhereThereIsNoOther) {
  EXPECT_EQ(Parse(R"({"Timestamp":5,"TYPE":"A","Subtype":"b"})"), "5 A b");
  EXPECT_EQ(Parse(R"({"Type":"B","type":"A","Timestamp":6,"timestamp":5,"Subtype":"b"})"), "5 A ");
}

TEST_F(EventParserTest, FilesEachTypeOfAnotherScriptByItself) {
  EXPECT_EQ(Parse(R"({"timestamp":5,"type":"заказ"})"), "5 xn--80aatcn ");
  EXPECT_EQ(Parse(R"({"timestamp":5,"type":"товар"})"), "5 xn--80ad9akg ");
}

TEST_F(EventParserTest, PrefersConstants) {
  rules_.time = Epoch{9};
  rules_.type = "T";
  rules_.subtype = "";
  EXPECT_EQ(Parse(R"({"timestamp":5,"type":"WEB","subtype":"app"})"), "9 T ");
}

TEST_F(EventParserTest, MapsTypesToNames) {
  EXPECT_EQ(Parse(R"({"timestamp":5,"type":"quarry blast","subtype":"a:b/\u00e9"})"),
            "5 quarry_blast xn--a_b_-epa");
  EXPECT_EQ(Parse(R"({"timestamp":5,"type":")" + std::string(100, 'x') + R"("})"),
            "5 " + std::string(64, 'x') + " ");
  EXPECT_EQ(Parse(R"({"timestamp":5,"type":17,"subtype":true})"), "5 17 true");
}

TEST_F(EventParserTest, TakesANullOrMissingSubtypeAsNone) {
  EXPECT_EQ(Parse(R"({"timestamp":5,"type":"A","subtype":null})"), "5 A ");
}

TEST_F(EventParserTest, NamesTheFieldThatIsMissing) {
  EXPECT_THAT(Parse(R"({"type":"A"})"), HasSubstr("no field /timestamp"));
  EXPECT_THAT(Parse(R"({"timestamp":5})"), HasSubstr("no field /type"));
  EXPECT_THAT(Parse(R"({"timestamp":null,"type":"A"})"),
              HasSubstr("neither a string nor a number"));
  EXPECT_THAT(Parse(R"({"timestamp":5,"type":[]})"), HasSubstr("/type must be a string"));
}

TEST_F(EventParserTest, RefusesInvalidJson) {
  for (const char* text :
       {R"({"timestamp":5,"type":"A")", R"({"timestamp":5,"type":"A",})",
        R"({"timestamp":5,"type":"A","x":01})", R"({"timestamp":5,"type":"A"}})",
        R"({"timestamp":5,"type":"A"} {})", R"({"timestamp":5,"type":"A","x":nul})",
        R"({"timestamp":5,"type":"A","x":"\q"})", R"({"timestamp":5,"type":"A","x":1e})", "{",
        ""}) {
    EXPECT_THAT(Parse(text), HasSubstr("no JSON")) << text;
  }
}

TEST_F(EventParserTest, RefusesInvalidUtf8) {
  EXPECT_THAT(Parse("{\"timestamp\":5,\"type\":\"A\",\"x\":\"\xff\"}"), HasSubstr("UTF-8"));
}

TEST_F(EventParserTest, RefusesWhatIsNoObject) {
  EXPECT_EQ(Parse("[1]"), "no JSON object: each input record must be an object");
  EXPECT_EQ(Parse("17"), "no JSON object: each input record must be an object");
}

TEST_F(EventParserTest, RefusesWhatIsNestedTooDeep) {
  const auto nested = [](std::size_t depth) {
    return R"({"timestamp":5,"type":"A","x":)" + std::string(depth - 1, '[') +
           std::string(depth - 1, ']') + "}";
  };
  EXPECT_EQ(Parse(nested(kMaxEventDepth)), "5 A ");
  EXPECT_THAT(Parse(nested(kMaxEventDepth + 1)), HasSubstr("nested deeper"));
}

TEST_F(EventParserTest, TakesNumbersOfAnyLength) {
  EXPECT_EQ(Parse(R"({"timestamp":5,"type":"A","x":123456789012345678901234567890})"), "5 A ");
  EXPECT_EQ(Parse(R"({"timestamp":5,"type":"A","x":[-1e999]})"), "5 A ");
}

TEST_F(EventParserTest, RefusesLongNumbersThatAreNone) {
  EXPECT_THAT(Parse(R"({"timestamp":5,"type":"A","x":0123456789012345678901234567890})"),
              HasSubstr("no JSON"));
  EXPECT_THAT(Parse(R"({"timestamp":5,"type":"A","x":1e999.5})"), HasSubstr("no JSON"));
}

TEST_F(EventParserTest, TakesWhatANodeTakes) {
  EXPECT_EQ(Parse(R"({"timestamp":5,"type":null})"), "5 event ");
  EXPECT_EQ(Parse(R"({"timestamp":5,"type":""})"), "5 event ");
  EXPECT_EQ(Parse(R"({"timestamp":5,"type":1.5,"text":"cut \ud83d"})"), "5 1.5 ");
  EXPECT_EQ(Parse(R"({"timestamp":"soon","_second":1700000000})"), "1700000000 event ");
}

TEST(JsonPointerTest, RefusesPointersThatAreNone) {
  EXPECT_TRUE(CheckJsonPointer("--type-field", "/a/~0~1/0").ok());
  for (const char* pointer : {"", "a", "/a~", "/a~2"}) {
    EXPECT_FALSE(CheckJsonPointer("--type-field", pointer).ok()) << pointer;
  }
}

}  // namespace
}  // namespace carillon
