#include "query/result/partial.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>

#include "base/reason.h"
#include "query/compute.h"
#include "tests/unit/query/answer.h"

namespace carillon::sql {
namespace {

// One aggregate of each kind of state.
constexpr std::string_view kSql =
    "SELECT page, count(*), sum(ms), min(page), stddev(ms), count(DISTINCT ms), median(ms) "
    "FROM events GROUP BY page";
constexpr std::string_view kEvents =
    "{\"page\":\"home\",\"ms\":10}\n{\"page\":\"home\",\"ms\":2.5}\n{\"ms\":7}\n";

Bytes PartOf(const Query& query, std::string_view events) {
  Partial partial(&query);
  Scan scan(&query, &partial);
  EXPECT_TRUE(scan.Add(*ParseChunkKey(TestChunk().key), events).ok());
  return partial.Encode();
}

Bytes GoldenPart(std::string_view name) {
  std::ifstream file(fmt::format("{}/golden/{}", CARILLON_TEST_DATA, name));
  return {std::istreambuf_iterator<char>(file), {}};
}

TEST(PartialTest, KeepsItsBytes) {
  const auto query = ParseSql(kSql, {.estimates = true});  // as a view is read
  ASSERT_TRUE(query.ok());
  std::string events(kEvents);
  for (int i = 0; i < 1100; ++i) events += fmt::format("{{\"ms\":{}}}\n", i % 3);
  const Bytes part = PartOf(**query, events + "{\"ms\":\"slow\"}\n");
  if (std::getenv("CARILLON_WRITE_GOLDEN") != nullptr) {
    std::ofstream(CARILLON_TEST_DATA "/golden/partial_v2") << part;
  }
  EXPECT_EQ(part, GoldenPart("partial_v2"));
  EXPECT_TRUE(Partial(&**query).Merge(part).ok());
}

// Views store their rows, and 0.2.0 wrote them in this format.
TEST(PartialTest, ReadsFormatOne) {
  const auto query = *ParseSql(kSql, {.estimates = true});
  const auto rows_of = [&](const Bytes& part) {
    Partial partial(query.get());
    EXPECT_TRUE(partial.Merge(part).ok());
    const Result result = Finish(*query, partial, {}).value();
    Bytes values;
    for (const std::vector<Value>& row : result.rows) {
      for (const Value& value : row) Encode(value, &values);
    }
    return values;
  };
  const Bytes rows = rows_of(GoldenPart("partial_v1"));
  EXPECT_FALSE(rows.empty());
  EXPECT_EQ(rows, rows_of(PartOf(*query, kEvents)));
}

// Events whose field n counts from `first` up to `limit`.
std::string CountingEvents(int first, int limit) {
  std::string events;
  for (int n = first; n < limit; ++n) events += fmt::format("{{\"n\":{}}}\n", n);
  return events;
}

// Of two parts with 30,000 different values together.
Result MergedResult(const std::string& sql, const Limits& limits = {}) {
  const auto query = *ParseSql(sql, {});
  const Query& source = SourceOf(*query);
  Partial all(&source, limits);
  EXPECT_TRUE(all.Merge(PartOf(source, CountingEvents(0, 20'000))).ok());
  EXPECT_TRUE(all.Merge(PartOf(source, CountingEvents(10'000, 30'000))).ok());
  return *Finish(*query, all, limits);
}

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

TEST(PartialTest, AnExactAggregateFailsIfItsValuesDoNotFitTheMemory) {
  for (const auto& [call, expected] :
       {std::pair("count(DISTINCT n)", "30000"), std::pair("median(n)", "14999.5"),
        std::pair("percentile_disc(0.5) WITHIN GROUP (ORDER BY n)", "14999")}) {
    const std::string sql = fmt::format("SELECT {} FROM events", call);
    const Result exact = MergedResult(sql);
    EXPECT_EQ(RowsOf(exact), expected);
    EXPECT_THAT(exact.estimated, IsEmpty());
    EXPECT_THAT(WarningsOf(exact), IsEmpty());
    const auto query = *ParseSql(sql, {});
    Partial small(query.get(), {.memory = 100'000});
    EXPECT_TRUE(HasReason(small.Merge(PartOf(*query, CountingEvents(0, 30'000))),
                          ErrorReason::kQueryTooLarge));
  }
}

TEST(PartialTest, MarksTheEstimateThatAQueryAsksFor) {
  const Result asked = MergedResult("SELECT approx_count_distinct(n) FROM events");
  EXPECT_NEAR(asked.rows[0][0].integer, 30'000, 900);
  EXPECT_THAT(asked.estimated, ElementsAre(0));
  EXPECT_THAT(WarningsOf(asked), IsEmpty());
}

TEST(PartialTest, MarksWhatIsComputedFromAnEstimate) {
  const std::string from =
      " FROM (SELECT count(*) AS n, approx_percentile(0.5, n) AS m FROM events) x";
  const auto warnings = [&](const std::string& sql) { return WarningsOf(MergedResult(sql)); };
  EXPECT_THAT(warnings("SELECT n" + from), IsEmpty());
  const std::string marked = "SELECT max(n), sum(m) / 2 AS half" + from + " WHERE m > 5";
  EXPECT_THAT(MergedResult(marked).estimated, ElementsAre(1));
  EXPECT_THAT(warnings(marked), IsEmpty());
  EXPECT_THAT(warnings("SELECT n" + from + " WHERE m > 5"),
              ElementsAre(HasSubstr("by an estimate")));
}

// As the finished days of a view are.
TEST(PartialTest, KeepsMarksAndWarningsInEncodedRows) {
  const auto query = *ParseSql(
      "SELECT max(m) AS m FROM (SELECT approx_percentile(0.5, n) AS m FROM events) x", {});
  Partial day(query->inner.get());
  ASSERT_TRUE(day.Merge(PartOf(*query->inner, CountingEvents(0, 2000) + "{\"n\":\"x\"}")).ok());
  Partial days(query.get());
  ASSERT_TRUE(AddEncodedRows(*query, EncodeRows(*day.Finish()), &days, 0).ok());
  const Bytes grouped = days.Encode();
  const auto result =
      Finish(*query, Partial(query->inner.get()), {}, {.rows = {}, .grouped = grouped});
  EXPECT_THAT(WarningsOf(*result), ElementsAre(HasSubstr("n is a string")));
  EXPECT_THAT(result->estimated, ElementsAre(0));
}

TEST(PartialTest, LimitsOnlyTheRowsOfTheOutermostSelect) {
  const Result result = MergedResult(
      "SELECT count(*) FROM (SELECT n FROM (SELECT DISTINCT n FROM events) a) b", {.rows = 10});
  EXPECT_EQ(result.rows[0][0].integer, 30'000);
}

TEST(PartialTest, RefusesWhatIsCutOrLonger) {
  for (const bool estimates : {false, true}) {
    const auto query = ParseSql(kSql, {.estimates = estimates});
    ASSERT_TRUE(query.ok());
    const Bytes part = PartOf(**query, kEvents);
    for (std::size_t size = 0; size < part.size(); ++size) {
      Partial all(&**query);
      EXPECT_EQ(all.Merge(part.substr(0, size)).code(), StatusCode::kDataLoss) << size;
    }
    Partial all(&**query);
    EXPECT_EQ(all.Merge(part + "x").code(), StatusCode::kDataLoss);
  }
}

TEST(PartialTest, RefusesAGroupWithADamagedKey) {
  const auto query = *ParseSql(kSql, {});
  const Bytes part = PartOf(*query, kEvents);
  const std::size_t length_at = part.find("home") - 1;  // follows the kind of the value
  for (const Kind kind : {Kind::kText, Kind::kJson, Kind::kInteger}) {
    Bytes damaged = part;
    damaged[length_at - 1] = static_cast<char>(kind);
    ++damaged[length_at];
    EXPECT_EQ(Partial(query.get()).Merge(damaged).code(), StatusCode::kDataLoss);
  }
}

TEST(PartialTest, SaysWhenAnAnswerIsTooLarge) {
  const auto query = ParseSql("SELECT n, count(*) FROM events GROUP BY n", {});
  ASSERT_TRUE(query.ok());
  std::string events;
  for (int i = 0; i < 50'000; ++i) events += fmt::format("{{\"n\":{}}}\n", i);
  Partial partial(&**query, {.memory = 1 << 20});
  Scan scan(&**query, &partial);
  const Status status = scan.Add(*ParseChunkKey(TestChunk().key), events);
  EXPECT_EQ(status.code(), StatusCode::kInvalidArgument);
  EXPECT_THAT(std::string(Message(status)), ::testing::HasSubstr("group more coarsely"));
}

TEST(PartialTest, NeedsLittleMemoryForAGroup) {
  const auto query = *ParseSql("SELECT n, count(*) FROM events GROUP BY n", {});
  for (const int groups : {3'000, 30'000}) {
    Partial partial(query.get());
    ASSERT_TRUE(partial.Merge(PartOf(*query, CountingEvents(0, groups))).ok());
    EXPECT_LT(partial.memory(), 80U * groups);
  }
}

TEST(PartialTest, TakesOverTheLargerOfTwoParts) {
  const auto budget = std::make_shared<Budget>(Budget::Options{.limit = 50 << 20});
  for (const char* sql : {"SELECT n % 700, count(*), max(n::text), sum(n) FROM events GROUP BY 1",
                          "SELECT n, n::text FROM events ORDER BY n % 7 DESC, n LIMIT 900"}) {
    const auto query = *ParseSql(sql, {});
    const Bytes small = PartOf(*query, CountingEvents(0, 10));
    const Bytes large = PartOf(*query, CountingEvents(10, 2000));
    Partial copied(query.get());
    ASSERT_TRUE(copied.Merge(small).ok() && copied.Merge(large).ok());
    Partial moved(query.get(), {.budget = budget});
    auto other = std::make_unique<Partial>(query.get(), Limits{.budget = budget});
    ASSERT_TRUE(moved.Merge(small).ok() && other->Merge(large).ok());
    ASSERT_TRUE(moved.Merge(std::move(*other)).ok());
    other.reset();
    EXPECT_GE(budget->used(), moved.memory());
    EXPECT_EQ(EncodeRows(*moved.Finish()), EncodeRows(*copied.Finish())) << sql;
  }
  EXPECT_EQ(budget->used(), 0U);
}

TEST(PartialTest, ReadsInnerGroupsDirectlyAsItReadsTheirRows) {
  constexpr const char* kWithWarning =
      "SELECT c, count(*), max(k), sum(q) FROM (SELECT n % 90 k, count(*) c, 7 / (n % 90) q "
      "FROM events GROUP BY n % 90 HAVING min(n) <> 5) s WHERE k <> 9 GROUP BY c";
  for (const char* sql :
       {kWithWarning, "SELECT max(m) AS m FROM (SELECT approx_percentile(0.5, n) m FROM events) s",
        "SELECT count(*), max(c) FROM (SELECT count(*) c FROM events WHERE n < 0) s",
        "SELECT k FROM (SELECT n % 300 k FROM events GROUP BY 1) s WHERE k > 9 LIMIT 99",
        "SELECT sum(n) FROM (SELECT n FROM events GROUP BY n ORDER BY n DESC LIMIT 3) s"}) {
    const auto query = *ParseSql(sql, {});
    Partial inner(query->inner.get());
    ASSERT_TRUE(inner.Merge(PartOf(*query->inner, CountingEvents(0, 2000))).ok());
    const std::vector<bool> wanted = OutputsReadBy(*query);
    Partial direct(query.get());
    ASSERT_TRUE(direct.AddResultOf(inner, wanted, 0).ok());
    Partial by_rows(query.get());
    ASSERT_TRUE(AddRows(*query, *inner.Finish(wanted), &by_rows).ok());
    EXPECT_EQ(EncodeRows(*direct.Finish()), EncodeRows(*by_rows.Finish())) << sql;
  }
}

TEST(PartialTest, GroupsByWhatDiffersInAChunkAndWhatDoesNot) {
  const auto query = ParseSql(
      "SELECT date_bin('2 s', time) AS t, v, type, count(*) FROM events GROUP BY 1, 2, 3 "
      "ORDER BY 1, 2, 3",
      {});
  ASSERT_TRUE(query.ok());
  Partial partial(&**query);
  Scan scan(&**query, &partial);
  constexpr std::string_view kOfAll =
      "{\"v\":\"1\"}\n{\"v\":1}\n{\"v\":\"1\"}\n{}\n{\"v\":\"\"}\n{\"v\":\"21\"}\n{\"v\":\"1\"}\n";
  for (const char* key : {"1700000000:1:0:web:click:chunk0", "1700000001:1:0:web:click:chunk1",
                          "1700000002:1:0:web:click:chunk2", "1700000002:1:0:api:click:chunk3"}) {
    ASSERT_TRUE(scan.Add(*ParseChunkKey(key), kOfAll).ok());
  }
  EXPECT_EQ(partial.groups(), 15);  // three chunks' worth: the first two share their bin
  const auto result = partial.Finish();
  ASSERT_TRUE(result.ok());
  std::string counts;
  for (const auto& row : result->rows) counts += fmt::format("{} ", row[3].integer);
  // Of each: 1 together with "1", then the texts "" and "21", then none.
  EXPECT_EQ(counts, "8 2 2 2 4 4 1 1 1 1 1 1 ");
}

// Whatever the order of the parts, and however many there are: also where sketches take over.
TEST(PartialTest, MergesToTheSameInAnyOrder) {
  const std::string sql =
      "SELECT count(DISTINCT n), percentile_cont(0.9) WITHIN GROUP (ORDER BY n), sum(x), "
      "stddev(x), approx_count_distinct(x), approx_percentile(0.9, n) FROM events";
  std::vector<TestChunk> chunks;
  for (int i = 0; i < 20; ++i) {
    TestChunk chunk{.key = fmt::format("{}:1:0:web:click:chunk{}", kTestSecond + i, i)};
    for (int j = 0; j < 500; ++j) {
      chunk.events += fmt::format("{{\"n\":{},\"x\":{}}}\n", i * 500 + j, 0.1 * j * i);
    }
    chunks.push_back(chunk);
  }
  const std::string answer = Answer(sql, chunks);
  std::reverse(chunks.begin(), chunks.end());
  EXPECT_EQ(Answer(sql, chunks), answer);
  std::swap(chunks[3], chunks[11]);
  EXPECT_EQ(Answer(sql, chunks), answer);
}

}  // namespace
}  // namespace carillon::sql
