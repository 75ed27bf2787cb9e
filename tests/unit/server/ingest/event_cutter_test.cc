#include "server/ingest/event_cutter.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/chunk/chunk_codec.h"
#include "base/random.h"

namespace carillon {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

CutRules UsualRules() {
  return {.terms = {.arrival_ms = 1'700'000'000'250, .max_chunk_bytes = 512'000},
          .idempotency_key = "key",
          .oldest = Epoch(1'699'000'000),
          .max_future_seconds = 300};
}

StatusOr<CutBody> CutOf(std::string_view body, const CutRules& rules = UsualRules()) {
  Lease memory;
  return CutIntoChunks(body, rules, &memory);
}

// Of each chunk, the key without its number, and then the lines.
std::vector<std::string> Contents(const CutBody& cut) {
  std::vector<std::string> contents;
  for (const ChunkToWrite& chunk : cut.chunks) {
    const std::string key = ToString(chunk.info.key);
    contents.push_back(key.substr(0, key.rfind(':')) + "\n" +
                       *DecodeChunkValue(chunk.value.view()));
  }
  return contents;
}

std::vector<std::pair<std::size_t, std::size_t>> IndexesAndLines(const CutBody& cut) {
  std::vector<std::pair<std::size_t, std::size_t>> places;
  for (const PostError& error : cut.counts.errors) places.emplace_back(error.index, error.line);
  return places;
}

TEST(EventCutterTest, FilesEventsByTheirFieldsAndAddsTheMissingOnes) {
  const auto cut = CutOf(R"({"type":"WEB","subtype":"a b","timestamp":1699999999500}
{ "n": 12345678901234567890123 }
{"time":"2023-11-14T22:13:19Z","type":"WEB","subtype":"a b"}
{})");
  ASSERT_TRUE(cut.ok());
  EXPECT_THAT(Contents(*cut), ElementsAre(R"(1699999999:1:cell0:WEB:a_b
{"type":"WEB","subtype":"a b","timestamp":1699999999500}
{"time":"2023-11-14T22:13:19Z","type":"WEB","subtype":"a b","timestamp":1699999999}
)",
                                          R"(1700000000:1:cell0:event:
{"n":12345678901234567890123,"timestamp":1700000000.250000,"type":"event"}
{"timestamp":1700000000.250000,"type":"event"}
)"));
  EXPECT_EQ(cut->chunks[0].info.events, 2U);
}

TEST(EventCutterTest, TakesTheLastOfAFieldHoweverItsNameIsEscaped) {
  const auto cut = CutOf(R"({"":1,"type":"A","\u0074ype":"B","sub\u0074ype":"c"})");
  EXPECT_THAT(ToString(cut->chunks.at(0).info.key), HasSubstr(":B:c:"));
}

TEST(EventCutterTest, ReadsEveryLayoutOfTheSameEventsAlike) {
  const auto expected = Contents(*CutOf("{\"a\":1}\n{\"b\":[2]}\n"));
  for (const std::string_view body :
       {R"([{"a":1},{"b":[2]}])", "\n[\n {\"a\": 1},\n {\"b\": [\n2]}\n]\n", R"({"a":1}{"b":[2]})",
        "{\"a\":1}\r\n\r\n{\"b\":[2]}", "{\"a\":1}\n{\n \"b\": [2]\n}",
        "\xEF\xBB\xBF[{\"a\":1},{\"b\":[2]}]"}) {
    const auto cut = CutOf(body);
    ASSERT_TRUE(cut.ok()) << body;
    EXPECT_EQ(Contents(*cut), expected) << body;
  }
}

TEST(EventCutterTest, NamesEachBadLineAndKeepsTheOthers) {
  const auto cut = CutOf(
      "[INFO] started\n{\"n\":1}\n\n{\"n\":NaN}\n7\n{\"type\":[]}\n{\"s\":\"\xff\"}\n"
      "{\"timestamp\":5}\n{\"timestamp\":1700000301}\n{\"timestamp\":-1}\n{\"n\":2}\n{\"n\":");
  ASSERT_TRUE(cut.ok());
  EXPECT_EQ(cut->counts.accepted, 2U);
  using Place = std::pair<std::size_t, std::size_t>;
  ASSERT_THAT(IndexesAndLines(*cut),
              ElementsAre(Place(0, 1), Place(2, 4), Place(3, 5), Place(4, 6), Place(5, 7),
                          Place(6, 8), Place(7, 9), Place(8, 10), Place(10, 12)));
  EXPECT_THAT(cut->counts.errors[5].text, HasSubstr("older than the bucket's ttl"));
  EXPECT_THAT(cut->counts.errors[6].text, HasSubstr("more than 300 s in the future"));
}

TEST(EventCutterTest, NamesTheLineOfAnElementOfAnArray) {
  const auto cut = CutOf("\n[\n{\"a\":\"\\ud83d\"},\n\n 5, {\n},\n[]]");
  ASSERT_TRUE(cut.ok());
  EXPECT_THAT(IndexesAndLines(*cut), ElementsAre(testing::Pair(1, 5), testing::Pair(3, 7)));
}

TEST(EventCutterTest, RefusesAnEmptyBodyAndAllOfAMalformedArrayOrIndentedObject) {
  for (const std::string_view body : {"", " \n", "[\n{\"a\":1},\n{\"a\":NaN},\n{\"a\":3}\n]",
                                      "{\n\"items\": [\n{\"a\":1}\n],\n}"}) {
    EXPECT_EQ(CutOf(body).status().code(), StatusCode::kInvalidArgument) << body;
  }
}

TEST(EventCutterTest, TakesNoInnerObjectOfAMalformedIndentedEventForAnEvent) {
  const std::string inside = "\n  \"items\": [\n    {\"inner\": 1}\n\n  ],\n  \"total\": NaN\n}";
  for (const std::string& broken : {"{" + inside, "{\"id\": 7," + inside}) {
    const auto cut = CutOf("{\"n\":1}\n" + broken + "\n{\"n\":2}");
    ASSERT_TRUE(cut.ok());
    EXPECT_EQ(Contents(*cut), Contents(*CutOf("{\"n\":1}\n{\"n\":2}"))) << broken;
    EXPECT_EQ(cut->counts.rejected, 6U);
    EXPECT_EQ(cut->counts.errors.back().line, 8U);
  }
  // Lines that are all indented alike are NDJSON.
  EXPECT_EQ(CutOf("  {\"n\":\n  {\"n\":1}\n  {\"n\":2}")->counts.accepted, 2U);
}

TEST(EventCutterTest, TakesNoInnerObjectForAnEventHoweverItIsIndented) {
  for (const std::string broken : {"{\"note\":\"a\nb\",\n  \"items\":[\n    {\"inner\":1}\n  ]\n}",
                                   "{\"t\": NaN, \"items\": [\n{\"inner\":1},\n{\"inner\":2}\n]}",
                                   "{\"t\": NaN, \"items\": [\n{\"inner\":1}\n,\n{\"inner\":2}\n]}",
                                   "{\"t\": NaN, \"u\":\n{\"inner\":1}\n}",
                                   "[NaN,\n{\"inner\":1}\n]", "{\"cut\":", "{\"cut\":[1,"}) {
    const auto cut = CutOf("{\"n\":1}\n" + broken + "\n{\"n\":2}\n{\"n\":3}\n}");
    ASSERT_TRUE(cut.ok());
    EXPECT_EQ(Contents(*cut), Contents(*CutOf("{\"n\":1}\n{\"n\":2}\n{\"n\":3}"))) << broken;
  }
}

TEST(EventCutterTest, CountsAllErrorsAndNamesTheFirst) {
  std::string body;
  for (int i = 0; i < 150; ++i) body += "x\n";
  const auto cut = CutOf(body);
  EXPECT_EQ(cut->counts.rejected, 150U);
  EXPECT_EQ(cut->counts.errors.size(), kMaxPostErrors);
}

TEST(EventCutterTest, KeepsTheOrderOfEventsInChunksThatFitTheBucket) {
  Random random(1);
  for (const std::uint32_t limit : {200U, 1000U, 70'000U}) {
    CutRules rules = UsualRules();
    rules.terms.max_chunk_bytes = limit;
    std::string body;
    for (int i = 0; i < 3000; ++i) {
      body += fmt::format(R"({{"type":"A","timestamp":1700000000,"x":"{:x}"}})", random.Next());
      body += '\n';
    }
    const auto cut = CutOf(body, rules);
    ASSERT_TRUE(cut.ok());
    std::string stored;
    for (const ChunkToWrite& chunk : cut->chunks) {
      EXPECT_LE(chunk.value.size(), limit);
      stored += *DecodeChunkValue(chunk.value.view());
    }
    EXPECT_GT(cut->chunks.size(), 1U);
    EXPECT_TRUE(stored == body);
  }
}

TEST(EventCutterTest, RejectsOnlyTheEventThatFitsNoChunk) {
  CutRules rules = UsualRules();
  rules.terms.max_chunk_bytes = 200;
  Random random(1);
  std::string noise;
  while (noise.size() < 1000) noise += fmt::format("{:x}", random.Next());
  const auto cut = CutOf(
      fmt::format("{{\"a\":\"{}\"}}\n{{\"a\":\"{}\"}}", noise, std::string(1000, 'x')), rules);
  EXPECT_EQ(cut->counts.accepted, 1U);
  EXPECT_THAT(IndexesAndLines(*cut), ElementsAre(testing::Pair(0, 1)));
}

TEST(EventCutterTest, GivesASecondTheSameKeysAfterAnotherHasExpired) {
  const std::string body = "{\"timestamp\":1699500000}\n{\"timestamp\":1699600000}\n";
  CutRules later = UsualRules();
  later.oldest = Epoch(1'699'500'001);
  const auto first = CutOf(body);
  const auto second = CutOf(body, later);
  ASSERT_EQ(second->chunks.size(), 1U);
  EXPECT_EQ(second->chunks[0].info, first->chunks[1].info);
  later.idempotency_key = "another";
  EXPECT_NE(CutOf(body, later)->chunks[0].info.key, first->chunks[1].info.key);
}

TEST(EventCutterTest, RefusesTooManyChunks) {
  std::string body;
  for (std::size_t i = 0; i < kMaxPostedChunks; ++i) body += fmt::format("{{\"type\":{}}}\n", i);
  EXPECT_TRUE(CutOf(body).ok());
  EXPECT_EQ(CutOf(body + "{}").status().code(), StatusCode::kOutOfRange);
}

TEST(EventCutterTest, ChargesWhatSmallEventsGrowTo) {
  const auto budget = std::make_shared<Budget>(Budget::Options{.limit = 1 << 20});
  Lease other(budget);
  ASSERT_TRUE(other.Resize(800'000).ok());
  std::string body;
  for (int i = 0; i < 10'000; ++i) body += "{}\n";
  Lease memory(budget);
  EXPECT_EQ(CutIntoChunks(body, UsualRules(), &memory).status().code(),
            StatusCode::kResourceExhausted);
}

TEST(EventCutterTest, ReadsTheTimesOfOtherProgramsButNoSmallNumber) {
  const auto epoch_of = [](std::string_view event) {
    return CutOf(std::string(event), UsualRules())->chunks.at(0).info.key.epoch;
  };
  EXPECT_EQ(epoch_of(R"({"time":125})"), Epoch(1'700'000'000));
  EXPECT_EQ(epoch_of(R"({"@t":"2023-11-14T21:56:40Z","@mt":"paid"})"), Epoch(1'699'999'000));
  EXPECT_EQ(epoch_of(R"({"ts":1699999000})"), Epoch(1'699'999'000));
}

TEST(EventCutterTest, FilesAnUnreadableTimeAndAnUnfitGuessUnderTheArrivalAndWarns) {
  CutRules rules = UsualRules();
  rules.oldest_at_arrival = rules.oldest;
  const auto cut = CutOf(
      R"([{"timestamp":"noon"},{"timestamp":null},{"ts":1600000000},{"ts":1800000000}])", rules);
  ASSERT_TRUE(cut.ok());
  ASSERT_EQ(cut->chunks.size(), 1U);
  EXPECT_EQ(cut->chunks[0].info.key.epoch, Epoch(1'700'000'000));
  EXPECT_EQ(cut->chunks[0].info.events, 4U);
  EXPECT_THAT(cut->counts.warnings,
              ElementsAre(HasSubstr("filed 1 event "), HasSubstr("filed 2 events ")));
}

TEST(EventCutterTest, WarnsOfAGuessThatIsFarInThePast) {
  CutRules rules = UsualRules();
  const auto cut = CutOf(R"([{"ts":1699999000},{"ts":1699999990},{"time":1699999000}])", rules);
  EXPECT_THAT(cut->counts.warnings, ElementsAre(HasSubstr("filed 1 event more than 10 minutes")));
}

// A repeat may reach a node of another version.
TEST(PostTermsTest, StayAsTheyAre) {
  const PostTerms terms{.arrival_ms = 1'700'000'000'250,
                        .max_chunk_bytes = 8 << 20,
                        .fingerprint = FingerprintOf({}, "{}\n")};
  EXPECT_EQ(TermsOfOwner(OwnerOfTerms(terms)), terms);
  EXPECT_EQ(ToString(OwnerOfTerms(terms).value()), "fa68e5cf-8b01-0000-80bd-41c1b0b4d99f");
  // As releases up to 0.10.0 have stored it.
  EXPECT_EQ(TermsOfOwner(ClaimOwner(*ParseUuid("fa68e5cf-8be1-0000-80bd-41c1b0b4d99f"))), terms);
  EXPECT_EQ(ToString(ClaimIdOfPost("events", "key", 0).value()),
            "3c88bbc3-b70e-1bd4-f0ab-0148df107b68");
  EXPECT_EQ(KeyInGeneration("key", StateVersion(0)), "key");
  EXPECT_EQ(KeyInGeneration("key", StateVersion(12)), "key\n12");
  EXPECT_EQ(PostedChunkNumber("key", terms.fingerprint, 1, "{}\n"), 3806234419951347181U);
}

}  // namespace
}  // namespace carillon
