// No query takes memory that is not limited: by its strings, its expressions, or its results.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "query/compute.h"
#include "query/functions/functions.h"
#include "query/result/render.h"
#include "tests/effort.h"
#include "tests/unit/query/answer.h"

namespace carillon::sql {
namespace {

using ::testing::HasSubstr;

std::string TimesOver(std::string_view text, int times) {
  std::string all;
  for (int i = 0; i < times; ++i) all += text;
  return all;
}

// Over events whose field n counts up to `events`.
StatusOr<Result> ResultWithin(const Limits& limits, std::string_view sql, int events) {
  ASSIGN_OR_RETURN(const auto query, ParseSql(sql, {}));
  std::string lines;
  for (int n = 0; n < events; ++n) lines += fmt::format("{{\"n\":{}}}\n", n);
  Partial partial(&SourceOf(*query), limits);
  Scan scan(&SourceOf(*query), &partial);
  RETURN_IF_ERROR(scan.Add(*ParseChunkKey(TestChunk().key), lines));
  return Finish(*query, partial, limits);
}

TEST(QueryMemoryTest, RefusesAConstantOfGigabytes) {
  EXPECT_THAT(Answer("SELECT length(replace(replace(lpad('', 10000, 'x'), 'x', lpad('', 100, 'x')),"
                     " 'x', lpad('', 10000, 'x')))",
                     ""),
              HasSubstr("error: this constant would have more than 1 MiB"));
}

TEST(QueryMemoryTest, MakesTooLongAStringNullAndWarns) {
  const TestChunk chunk{.events = fmt::format("{{\"s\":\"{}\"}}\n", std::string(100'000, 'x'))};
  for (const char* text : {"replace(s, 'x', s)", "regexp_replace(s, 'x', s, 'g')",
                           "regexp_replace(s, '.*', replace(s, 'x', '\\&'))"}) {
    EXPECT_THAT(AnswerWithWarnings(fmt::format("SELECT length({}) FROM events", text), {chunk}),
                ::testing::AllOf(::testing::StartsWith("-\n"), HasSubstr("more than 16 MiB")))
        << text;
  }
  EXPECT_THAT(Answer("SELECT length(replace(s, 'x', lpad('', 100, 'y'))) FROM events", {chunk}),
              ::testing::StartsWith("10000000"));
}

// A new function is covered too.
TEST(QueryMemoryTest, NoStringFunctionBuildsMuchMoreThanItsRoom) {
  constexpr std::size_t kRoom = 100'000;
  const std::string many(kRoom / 2, 'x');
  const std::string groups = TimesOver("\\&", kRoom / 4);
  const std::vector choices = {Value::Text(many), Value::Text("x"), Value::Text("g"),
                               Value::Text(groups), Value::Integer(10'000)};
  for (const Function& function : TextFunctions()) {
    std::vector<Value> arguments(function.most, choices[0]);
    const std::size_t varied = std::min<std::size_t>(function.most, 4);
    std::size_t combinations = 1;
    for (std::size_t i = 0; i < varied; ++i) combinations *= choices.size();
    for (std::size_t combination = 0; combination < combinations; combination += SweepStride()) {
      for (std::size_t i = 0, rest = combination; i < varied; ++i, rest /= choices.size()) {
        arguments[i] = choices[rest % choices.size()];
      }
      const bool has_pattern = function.name == "regexp_replace" || function.name == "substring";
      if (has_pattern && arguments[1].text.size() > 1) continue;  // slow to compile and to match
      if (function.name.ends_with("trim") && arguments[1].text.size() > 1) continue;  // slow too
      Scratch scratch(nullptr, kRoom);
      ASSERT_LE(function.call(arguments, &scratch).text.size(), 3 * kRoom) << function.name;
    }
  }
}

TEST(QueryMemoryTest, RefusesExpressionsThatOutgrowTheirSql) {
  const std::string parameter(1 << 20, 'x');
  const std::string nested =
      TimesOver("(", 40) + "a" + TimesOver(" BETWEEN false AND true)", 40) + " FROM events";
  const std::string stars = "SELECT *" + TimesOver(", *", 1000) + " FROM (SELECT *" +
                            TimesOver(", *", 1000) + " FROM events) a";
  const std::string ordinals = "SELECT a IN (1" + TimesOver(", 1", 2000) +
                               ") FROM events ORDER BY 1" + TimesOver(", 1", 2000);
  for (const std::string& sql :
       {"SELECT $1" + TimesOver(", $1", 100), "SELECT " + nested, stars, ordinals,
        "SELECT 1" + TimesOver(", replace(lpad('', 10000, 'x'), 'x', lpad('', 100, 'y'))", 100)}) {
    EXPECT_THAT(Answer(sql, {}, {Value::Text(parameter)}), HasSubstr("take more than 32 MiB"))
        << sql.substr(0, 50);
  }
}

// Each needs about 10 MB in one place.
constexpr const char* kLargeQueries[] = {
    "SELECT n || lpad('', 10000, 'x') FROM events",
    "SELECT n || lpad('', 10000, 'x') FROM events GROUP BY n",
    "SELECT count(*) FROM events GROUP BY n || lpad('', 10000, 'x') LIMIT 1",
    "SELECT n FROM events GROUP BY n ORDER BY n || lpad('', 10000, 'x')",
    "SELECT length(max(n || lpad('', 10000, 'x'))) FROM events GROUP BY n LIMIT 1",
    "SELECT max(length(s)) FROM (SELECT n || lpad('', 10000, 'x') s FROM events LIMIT 1000) a",
};

TEST(QueryMemoryTest, CountsGroupsRowsAndOutputsAgainstBothLimits) {
  const auto budget = std::make_shared<Budget>(Budget::Options{.limit = 5 << 20});
  for (const char* sql : kLargeQueries) {
    EXPECT_TRUE(ResultWithin({}, sql, 1000).ok()) << sql;
    EXPECT_EQ(ResultWithin({.memory = 5 << 20}, sql, 1000).status().code(),
              StatusCode::kInvalidArgument)
        << sql;
    EXPECT_EQ(ResultWithin({.budget = budget}, sql, 1000).status().code(),
              StatusCode::kResourceExhausted)
        << sql;
    EXPECT_EQ(budget->used(), 0U) << sql;
  }
}

TEST(QueryMemoryTest, ChargesAResultAsLongAsItLives) {
  const auto budget = std::make_shared<Budget>(Budget::Options{.limit = 50 << 20});
  StatusOr<Result> result = ResultWithin({.budget = budget}, kLargeQueries[0], 1000);
  ASSERT_TRUE(result.ok());
  EXPECT_GT(budget->used(), 10'000'000U);
  result = Result();
  EXPECT_EQ(budget->used(), 0U);
}

TEST(QueryMemoryTest, KeepsFewLargeRowsForALimit) {
  EXPECT_TRUE(ResultWithin({.memory = 5 << 20},
                           "SELECT n || lpad('', 10000, 'x') FROM events ORDER BY n DESC LIMIT 3",
                           1000)
                  .ok());
}

TEST(QueryMemoryTest, KnowsHowLongRowsCanBeWhenRendered) {
  const auto result = ResultWithin({},
                                   "SELECT lpad('', 100, E'\\x01\"') AS \"a\"\"b\", time, n / 7.0, "
                                   "'-1 mon'::interval FROM events",
                                   10);
  ASSERT_TRUE(result.ok()) << ToString(result.status());
  for (const std::string& text : {RowsJson(*result), RowsNdjson(*result), RowsCsv(*result)}) {
    EXPECT_LE(text.size(), MaxRenderedBytes(*result));
  }
}

TEST(QueryPollTest, EndsAQueryWithinAChunk) {
  for (const char* sql : {"SELECT n FROM events WHERE n < 0", "SELECT sum(n) FROM events"}) {
    int polls = 0;
    const Limits limits{.poll = [&] { return ++polls < 3 ? OkStatus() : Cancelled("enough"); }};
    EXPECT_EQ(ResultWithin(limits, sql, 1000).status(), Cancelled("enough")) << sql;
  }
}

TEST(QueryPollTest, PollsAfterEachRowThatBuildsLongStrings) {
  const std::string length = "length(replace(lpad(n::text, 10000, 'x'), 'x', 'yyyyyyyyyy'))";
  for (const std::string& sql :
       {"SELECT n FROM events WHERE 0 = " + length, "SELECT max(" + length + ") FROM events",
        "SELECT " + length + " FROM events", "SELECT " + length + " FROM events GROUP BY n"}) {
    int polls = 0;
    const auto count = [&] {
      ++polls;
      return OkStatus();
    };
    ASSERT_TRUE(ResultWithin({.poll = count}, sql, 20).ok()) << sql;
    EXPECT_GE(polls, 19) << sql;
  }
}

}  // namespace
}  // namespace carillon::sql
