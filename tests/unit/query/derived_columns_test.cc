#include "query/columns/derived_columns.h"

#include <array>

#include <gtest/gtest.h>

#include "base/chunk/chunk_codec.h"
#include "base/random.h"
#include "query/columns/block_merge.h"
#include "query/columns/column_maker.h"
#include "query/columns/member_reads.h"
#include "query/compute.h"
#include "tests/unit/query/block_answer.h"

namespace carillon::sql {
namespace {

std::string_view PickOne(std::span<const char* const> texts, Random* random) {
  return texts[random->Below(texts.size())];
}

// Objects, arrays, nulls, and scalars under the same few names.
std::string SomeNested(int depth, Random* random) {
  static constexpr std::array kLeaves = {"null",
                                         "1",
                                         "1.0",
                                         "2.5",
                                         "true",
                                         R"("a")",
                                         R"("b")",
                                         R"("\u0061")",
                                         R"("")",
                                         "[]",
                                         "12345678901234567890",
                                         R"(["a", 1])",
                                         R"([{"a":1},[2, "b"],null])",
                                         R"([1.0,{ "b" : 2 }])"};
  if (depth == 0 || (depth < 3 && random->OneIn(2))) return std::string(PickOne(kLeaves, random));
  std::string object = "{";
  for (const char* name : {"a", "b", "c"}) {
    if (random->OneIn(3)) continue;
    object += fmt::format(R"("{}":{},)", name, SomeNested(depth - 1, random));
  }
  return object + fmt::format(R"("n":{}}})", random->Below(500));
}

std::string SomeReadOfMembers(Random* random) {
  static constexpr std::array kValues = {
      "event", "event", "a", "b", "a.b", "c.a", "(event->'b'->'c')"};
  static constexpr std::array kElements = {"a[0]",    "b[1]",      "a.b[0]",
                                           "c[1][1]", "b[0]['a']", "a[7]"};
  static constexpr std::array kForms = {"{} IS NULL",
                                        "{} IS NOT NULL",
                                        "{} ? 'a'",
                                        "NOT {} ? 'c'",
                                        "{} ? 'nope'",
                                        "{} ?| array['a','nope']",
                                        "{} ?& array['b','c']",
                                        "jsonb_typeof({}) = 'object'"};
  const std::string_view value = PickOne(kValues, random);
  if (random->OneIn(4)) {
    const std::string_view element = PickOne(kElements, random);
    return fmt::format(
        "{} {}", element,
        PickOne(std::array{"= 'a'", "= 1", "IS NULL", "LIKE '%b%'", "? 'b'"}, random));
  }
  if (random->OneIn(2)) return fmt::format(fmt::runtime(PickOne(kForms, random)), value);
  std::string part = random->OneIn(6) ? "{}" : SomeNested(0, random);
  if (random->OneIn(6)) part = fmt::format(R"({{"n":{}}})", random->Below(500));
  for (std::uint64_t depth = random->Below(3); depth > 0; --depth) {
    part = fmt::format(R"({{"{}":{}}})", PickOne(std::array{"a", "b"}, random), part);
  }
  return random->OneIn(4) ? fmt::format("'{}' <@ {}", part, value)
                          : fmt::format("{} @> '{}'", value, part);
}

// Makes a block with only the fields `first`, and then adds those of `later`.
BlockInMemory BlockInTwoSteps(const std::vector<TestChunk>& chunks,
                              std::span<const FieldPath> first, std::span<const FieldPath> later) {
  const BlockInMemory base = BlockOfChunks(chunks, ColumnMaker(first));
  const std::vector<FieldPath> lacking = FindLeftOut(base, later).value();
  BlockInMemory merged = MergeBlocks(base, BlockOfChunks(chunks, ColumnMaker(lacking))).value();
  EXPECT_TRUE(FindLeftOut(merged, first)->empty() && FindLeftOut(merged, later)->empty());
  return merged;
}

TEST(DerivedColumnsTest, ABlockGetsTheColumnsOfLogLinesOnceQueriesUseThem) {
  const std::vector<TestChunk> chunks = {
      {.events = R"({"level":50,"msg":"no stock","responseTime":12})"
                 "\n"
                 R"({"message":"[WRN] low","_duration_ms":"own","took_us":5})"
                 "\n{}\n"
                 R"({"request_time":0.0125,"status":502})"
                 "\n"}};
  const std::string sql =
      "SELECT _level, _message, _duration_ms, event._level, count(*) FROM events "
      "WHERE _trace_id IS NULL GROUP BY 1, 2, 3, 4 ORDER BY 1, 2";
  const BlockAnswer by_events = AskBlock(sql, chunks, {});
  const std::vector<FieldPath> used = FieldsInUse(*ParseSql(sql, {}).value());
  const BlockAnswer without = AskBlock(sql, chunks, BlockOfChunks(chunks));
  EXPECT_EQ(without.answer, by_events.answer);
  EXPECT_EQ(without.by_events, 1U);
  ColumnMaker of_all;
  of_all.ComputeLogColumns(used);
  for (const BlockInMemory& made :
       {BlockInTwoSteps(chunks, {}, used), BlockOfChunks(chunks, std::move(of_all))}) {
    const BlockAnswer by_columns = AskBlock(sql, chunks, made);
    EXPECT_EQ(by_columns.answer, by_events.answer);
    EXPECT_EQ(by_columns.by_events, 0U);
    EXPECT_EQ(by_columns.missing_fields, 1U);  // the event's own _level
    EXPECT_EQ(
        AskBlock("SELECT count(*) FROM events WHERE event::text LIKE '%warning%'", chunks, made)
            .answer,
        AskBlock("SELECT count(*) FROM events WHERE false", chunks, {}).answer);
  }
}

TEST(DerivedColumnsTest, ALogColumnOfRelease7IsBuiltAgain) {
  const std::vector<TestChunk> chunks = {{.events = "{\"level\":\"infant\"}\n"}};
  const std::string sql = "SELECT count(_level) FROM events";
  const std::vector<FieldPath> used = FieldsInUse(*ParseSql(sql, {}).value());
  BlockInMemory old = BlockOfChunks({{.events = "{\"level\":\"info\"}\n"}}, ColumnMaker(used));
  Bytes table = DecodeChunkValue(old.bytes.substr(old.block.table.offset)).value();
  const std::string& name = used.at(0).parts.at(0);
  table.at(table.find(name) + name.size() + 1) &= ~64;  // its flags follow its form
  old.block.table = AppendPart(EncodeChunkValue(table), 0, &old.bytes);
  old.block.size = old.bytes.size();
  const std::string none = AskBlock(sql, chunks, {}).answer;
  EXPECT_EQ(AskBlock(sql, chunks, old).answer, none);
  EXPECT_EQ(FindLeftOut(old, used).value(), used);
  const BlockAnswer rebuilt =
      AskBlock(sql, chunks, MergeBlocks(old, BlockOfChunks(chunks, ColumnMaker(used))).value());
  EXPECT_EQ(rebuilt.answer, none);
  EXPECT_EQ(rebuilt.by_events, 0U);
}

TEST(DerivedColumnsTest, AnswersForMembersAndElementsAsEventsDo) {
  Random random(1);
  std::vector<TestChunk> chunks;
  for (int i = 0; i < 4; ++i) {
    chunks.push_back({.key = fmt::format("{}:1:0:web:click:chunk0", kTestSecond + i)});
    for (int n = 0; n < 40; ++n) chunks.back().events += SomeNested(3, &random) + "\n";
  }
  const BlockInMemory columns = BlockOfChunks(chunks);
  const std::vector<FieldPath> first = {{.parts = {"a", "c"}}, {.parts = {"n"}}};
  const BlockInMemory few = BlockOfChunks(chunks, ColumnMaker(first));
  int answered = 0;
  for (std::size_t i = 0; i < 200; ++i) {
    const std::string where = SomeReadOfMembers(&random);
    const std::string other = SomeReadOfMembers(&random);
    const std::array forms = {
        "SELECT {0}, count(*), count(a), count(*) FILTER (WHERE {1}) FROM events GROUP BY 1",
        "SELECT n, {1}, a[0], b[1] FROM events WHERE {0} ORDER BY c[0], n LIMIT 30",
        "SELECT count(*) FROM events WHERE epoch > 1700000001 AND {0} AND (n < 250 OR {1})"};
    const std::string sql = fmt::format(fmt::runtime(forms[i % 3]), where, other);
    const auto query = ParseSql(sql, {});
    if (!query.ok()) continue;  // it makes no sense: event @> '1'
    ++answered;
    const BlockAnswer wanted = AskBlock(sql, chunks, {});
    const BlockAnswer asked = AskBlock(sql, chunks, columns);
    EXPECT_EQ(asked.answer, wanted.answer) << sql;
    // Columns compute the outputs only for the first rows, which warn less often.
    EXPECT_TRUE(i % 3 == 1 || asked.warnings == wanted.warnings) << sql << asked.warnings;
    EXPECT_EQ(asked.by_events, 0U) << sql;
    if (i % 4 != 0) continue;
    ASSERT_EQ(AskBlock(sql, chunks, few).answer, wanted.answer) << sql;
    const BlockAnswer later =
        AskBlock(sql, chunks, BlockInTwoSteps(chunks, first, FieldsInUse(**query)));
    ASSERT_EQ(later.answer, wanted.answer) << sql;
    EXPECT_EQ(later.by_events, 0U) << sql;
  }
  EXPECT_GT(answered, 150);
}

TEST(DerivedColumnsTest, ReadsTheEventsOfMatchesWhereAnObjectIsNeededWhole) {
  const std::vector<TestChunk> chunks = {
      {.key = "1700000000:1:0:web::chunk0", .events = R"({"e":{"kind":"timeout"},"l":[1e400]})"},
      {.key = "1700000001:1:0:web::chunk0", .events = R"({"e":null,"l":[{"id":1}]})"},
      {.key = "1700000002:1:0:web::chunk0", .events = R"({"l":[{"ID":2}]})"}};
  const BlockInMemory columns = BlockOfChunks(chunks);
  for (const auto& [sql, by_events] :
       {std::pair("SELECT e FROM events WHERE e IS NOT NULL", 1U),
        std::pair("SELECT event FROM events WHERE event ? 'e'", 2U),
        std::pair("SELECT count(*) FROM events WHERE e IS NOT NULL AND e LIKE '%timeout%'", 1U),
        std::pair("SELECT count(e), max(e) FROM events", 3U),
        std::pair("SELECT l[0] FROM events", 3U), std::pair("SELECT l_0_id FROM events", 3U)}) {
    const BlockAnswer asked = AskBlock(sql, chunks, columns);
    const BlockAnswer wanted = AskBlock(sql, chunks, {});
    EXPECT_EQ(asked.answer + asked.warnings, wanted.answer + wanted.warnings) << sql;
    EXPECT_EQ(asked.by_events, by_events) << sql;
  }
}

TEST(DerivedColumnsTest, MissesTheFieldsThatTheRangeLacks) {
  const std::vector<TestChunk> chunks = {
      {.key = "1700000000:1:0:old::chunk0", .events = R"({"v":200,"o":{"x":1},"l":[1,2]})"},
      {.key = "1700000001:1:0:new::chunk0", .events = R"({"w":503,"l":[1]})"},
      {.key = "1700000002:1:0:null::chunk0", .events = R"({"v":null,"o":{},"l":[1,null]})"}};
  const BlockInMemory columns = BlockOfChunks(chunks);
  for (const auto& [where, missing] :
       {std::pair("true", 0U), std::pair("epoch = 1700000001", 4U), std::pair("type = 'new'", 4U),
        std::pair("epoch > 1700000000", 1U)}) {
    const std::string sql = fmt::format(
        "SELECT count(v), count(o), count(o.x), count(l[1]) FROM events WHERE {}", where);
    const BlockAnswer asked = AskBlock(sql, chunks, columns);
    EXPECT_EQ(asked.by_events, 0U) << where;
    EXPECT_EQ(asked.missing_fields, missing) << where;
    EXPECT_EQ(AskBlock(sql, chunks, {}).missing_fields, missing) << where;
  }
}

}  // namespace
}  // namespace carillon::sql
