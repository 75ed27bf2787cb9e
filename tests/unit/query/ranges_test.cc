// Joins over ranges, and sliding frames. PostgreSQL judges them in sql_ranges_test.py.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "tests/effort.h"
#include "tests/unit/query/answer.h"

namespace carillon::sql {
namespace {

std::string OneOfTexts(Random* random, std::initializer_list<std::string> choices) {
  return choices.begin()[random->Below(choices.size())];
}

// `n` has numbers, `at` times in strings, and `m` any type. Each has ties and nulls.
std::vector<TestChunk> ChunksOfMixedTypes(Random* random) {
  std::vector<TestChunk> chunks;
  for (int second = 0, id = 0; second < 4; ++second) {
    TestChunk& chunk = chunks.emplace_back();
    chunk.key = fmt::format("{}:1:0:log:none:chunk0", kTestSecond + second);
    for (int i = 0; i < 30; ++i) {
      const std::string n = fmt::format("{}", static_cast<double>(random->Below(30)) / 2);
      const std::uint64_t zone = random->Below(2);
      const std::string at =
          fmt::format(R"("2023-11-14T{}:13:2{}+0{}:00")", 22 + zone, random->Below(5), zone);
      chunk.events += fmt::format(R"({{"timestamp":{}.{},"id":{},)", kTestSecond + second,
                                  random->Below(10), ++id);
      chunk.events += R"("k":)" + OneOfTexts(random, {"1", "1", "1", "1", "2", R"("2")", "null"});
      chunk.events += R"(,"n":)" + OneOfTexts(random, {n, n, n, "null"});
      chunk.events += R"(,"at":)" + OneOfTexts(random, {at, at, at, "null"});
      chunk.events += R"(,"m":)" + OneOfTexts(random, {n, n, at, fmt::format(R"("{}")", n),
                                                       R"("x")", "true", "[1]", "null"});
      chunk.events += "}\n";
    }
  }
  return chunks;
}

std::string MakeRangeCondition(Random* random) {
  std::string condition = OneOfTexts(random, {"true", "x.k = e.k", "x.k = e.k", "x.id <> e.id"});
  for (std::uint64_t bounds = 1 + random->Below(3); bounds > 0; --bounds) {
    const std::string form = OneOfTexts(
        random,
        {"x.n {} e.n", "x.n {} e.n + 3", "x.n + 2 {} e.n", "x.m {} e.n", "x.m {} e.m", "x.n {} e.m",
         "x.at {} e.at", "x.at {} e.time", "x.time {} e.m", "x.m {} e.time", "x.at::text {} e.at",
         "x.at {} e.at::text", "x.time {} e.time", "x.time - e.time {} interval '1 s'",
         "abs(extract(epoch FROM e.time - x.time)) {} 0.7", "coalesce(x.n, 4) {} e.n"});
    condition +=
        " AND " + fmt::format(fmt::runtime(form), OneOfTexts(random, {"<", "<=", ">", ">="}));
  }
  return condition;
}

TEST(RangesTest, TheIndexFindsTheRowsThatAComparisonOfAllPairsFinds) {
  for (std::uint64_t seed = 1; seed <= Scaled(600); ++seed) {
    Random random(seed);
    const std::vector<TestChunk> chunks = ChunksOfMixedTypes(&random);
    const std::string condition = MakeRangeCondition(&random);
    const std::string order = OneOfTexts(&random, {"x.n", "x.time DESC", "x.m DESC", "x.at"});
    constexpr char kFull[] =
        "SELECT e.id, count(*), sum(x.id) FROM events e FULL JOIN events x ON {0} GROUP BY 1";
    constexpr char kExists[] =
        "SELECT id FROM events e WHERE EXISTS (SELECT FROM events x WHERE {0} AND x.id <> e.id)";
    constexpr char kScalar[] =
        "SELECT id, (SELECT x.id FROM events x WHERE {0} ORDER BY {1}, 1 LIMIT 1) FROM events e";
    constexpr char kLimited[] =
        "SELECT e.id * 1000 + l.id FROM events e, LATERAL (SELECT id FROM events x WHERE {0} "
        "ORDER BY {1}, 1 LIMIT 3 OFFSET 1) l";
    constexpr char kSummed[] =
        "SELECT id, l.* FROM events e, LATERAL (SELECT count(*), sum(x.n), min(x.id), "
        "max(x.m) FILTER (WHERE x.n < e.n) FROM events x WHERE {0}) l";
    constexpr char kDistinct[] =
        "SELECT id, l.* FROM events e, LATERAL (SELECT count(DISTINCT x.m), median(x.m), "
        "sum(DISTINCT x.n), array_agg(x.id ORDER BY x.id) FROM events x WHERE {0}) l";
    const std::string form =
        OneOfTexts(&random, {kFull, kExists, kScalar, kLimited, kSummed, kDistinct}) +
        " ORDER BY 1";
    const std::string sql = fmt::format(fmt::runtime(form), condition, order);
    const std::string expected = Answer(
        fmt::format(fmt::runtime(form), fmt::format("({}) IS TRUE", condition), order), chunks);
    ASSERT_FALSE(expected.starts_with("error")) << expected;
    ASSERT_EQ(Answer(sql, chunks), expected) << seed << ": " << sql;
    Sources divided = SourcesOfChunks(&chunks);
    divided.sizes = PartSizes{.memory = 1 << 20,
                              .whole = 1500,
                              .ordered = 1500,
                              .part = 900,
                              .slice = 700,
                              .few_events = 30};
    ASSERT_EQ(RowsOf(AnswerInStages(sql, {.now_us = kTestNowUs}, divided, {})), expected)
        << seed << ": " << sql;
  }
}

// PostgreSQL lacks most of these as window functions.
TEST(RangesTest, AFrameHasTheAggregateOfItsRows) {
  Random random(1);
  const std::vector<TestChunk> chunks = ChunksOfMixedTypes(&random);
  for (const char* call : {"count(DISTINCT x.m)", "median(x.m)", "avg(DISTINCT x.n)", "mode(x.n)",
                           "array_agg(DISTINCT x.n)", "first(x.m, x.id)", "max(x.m)"}) {
    for (const int before : {2, 50, 200}) {
      EXPECT_EQ(Answer(fmt::format("SELECT {} OVER (ORDER BY id ROWS BETWEEN {} PRECEDING AND 9 "
                                   "FOLLOWING) FROM events x",
                                   call, before),
                       chunks),
                Answer(fmt::format("SELECT {} FROM events e JOIN events x ON x.id - e.id BETWEEN "
                                   "-{} AND 9 GROUP BY e.id ORDER BY e.id",
                                   call, before),
                       chunks))
          << call << before;
    }
  }
}

// Every loop of the last stage polls, so the polls measure its work.
TEST(RangesTest, FourTimesTheRowsTakeLessThanEightTimesTheWork) {
  const std::vector<TestChunk> none;
  constexpr char kFrames[] =
      "stddev(e) OVER w + min(e) OVER w + median(e) OVER w + count(DISTINCT e) OVER w "
      "FROM {0} e WINDOW w AS (ORDER BY e RANGE {1} PRECEDING)";
  for (const char* select :
       {"x FROM {0} e JOIN {0} x ON x % 2 = e % 2 AND x > e - 9 AND x < e",
        "x FROM {0} e JOIN {0} x ON e >= x AND e < x + 1 + x % 5",
        "x FROM {0} e JOIN {0} x ON to_timestamp(x) - to_timestamp(e) BETWEEN '0 s' AND '2 s'",
        "x FROM {0} e JOIN {0} x ON abs(extract(epoch FROM to_timestamp(x) - to_timestamp(e))) < 2",
        "(SELECT -x FROM {0} x WHERE x < e ORDER BY x DESC LIMIT 1) FROM {0} e",
        "(SELECT x - e FROM {0} x WHERE x < e ORDER BY -x LIMIT 1) FROM {0} e",
        "e FROM {0} e WHERE NOT EXISTS (SELECT FROM {0} x WHERE x > e AND x < e + 2)",
        "(SELECT count(*) + max(x % 99) FROM {0} x WHERE x > e * 7 % {1}) FROM {0} e",
        "(SELECT count(DISTINCT x) FROM {0} x WHERE x % 2 = e % 2 AND x > e) FROM {0} e",
        kFrames}) {
    const auto polls_for = [&](int rows) {
      int polls = 0;
      const Limits limits{.poll = [&] {
        ++polls;
        return OkStatus();
      }};
      const std::string sql =
          "SELECT " +
          fmt::format(fmt::runtime(select), fmt::format("generate_series(1, {})", rows), rows / 2);
      EXPECT_EQ(AnswerInStages(sql, {}, SourcesOfChunks(&none), limits).status(), OkStatus())
          << sql;
      return polls;
    };
    EXPECT_LT(polls_for(12'000), 8 * polls_for(3000)) << select;
  }
}

}  // namespace
}  // namespace carillon::sql
