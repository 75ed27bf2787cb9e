#include "query/parser/sql.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/query/answer.h"

namespace carillon::sql {
namespace {

using ::testing::HasSubstr;

constexpr std::string_view kPages =
    R"({"page":"home","ms":10,"who":"ann","tuning":{"wallclock":1.5},"ok":true}
{"page":"home","ms":30,"who":"bob","tuning":{"wallclock":2.5},"ok":false}
{"page":"search","ms":20,"who":"ann","tags":["a","b"]}
{"page":"search","ms":"slow","who":null}
)";

TEST(SqlTest, CountsAndGroups) {
  EXPECT_EQ(Answer("SELECT count(*) FROM events", kPages), "4");
  EXPECT_EQ(Answer("SELECT page, count(*) AS n, avg(ms), sum(ms) FROM events GROUP BY page "
                   "ORDER BY n DESC, page",
                   kPages),
            "home|2|20|40\nsearch|2|20|20");
  EXPECT_EQ(Answer("SELECT subtype, count(*) FROM events GROUP BY 1", kPages), "click|4");
  EXPECT_EQ(Answer("SELECT page FROM events GROUP BY page HAVING max(ms) > 25", kPages), "home");
}

TEST(SqlTest, AnswersForNoRows) {
  EXPECT_EQ(Answer("SELECT count(*), sum(ms), max(page) FROM events WHERE ms > 99", kPages),
            "0|-|-");
  EXPECT_EQ(Answer("SELECT page, count(*) FROM events WHERE ms > 99 GROUP BY page", kPages), "");
}

const std::string kByPage = "(SELECT page, count(*) AS n FROM events GROUP BY page) AS x";

TEST(SqlTest, AConditionWithoutAColumnCountsForAnyRows) {
  EXPECT_EQ(Answer("SELECT 1 WHERE false", kPages), "");
  for (const std::string& from : {std::string("events"), kByPage}) {
    for (const char* condition : {"false", "null", "page > '' AND 1 = 0", "now() < '2020-01-01'"}) {
      EXPECT_EQ(Answer("SELECT count(*) FROM " + from + " WHERE " + condition, kPages), "0");
    }
  }
  EXPECT_EQ(Answer("SELECT count(*) FROM " + kByPage + " WHERE 1 = 1", kPages), "2");
}

TEST(SqlTest, GroupByTakesAKnownColumnBeforeAnOutput) {
  const std::string select = "SELECT length(page) > 0 AS page, count(*) FROM ";
  EXPECT_EQ(Answer(select + kByPage + " GROUP BY page", kPages), "true|1\ntrue|1");
  EXPECT_EQ(Answer(select + "(SELECT page FROM events) AS x GROUP BY page", kPages),
            "true|2\ntrue|2");
  EXPECT_EQ(Answer(select + "events GROUP BY page", kPages), "true|4");
}

TEST(SqlTest, RefusesClausesThatItWouldPassOver) {
  for (const char* sql :
       {"SELECT page FROM events ORDER BY page FETCH FIRST 1 ROW WITH TIES",
        "SELECT page FROM events ORDER BY page USING >", "SELECT page INTO other FROM events",
        "SELECT page FROM events WHERE ms BETWEEN SYMMETRIC 30 AND 10"}) {
    EXPECT_THAT(Answer(sql, kPages), HasSubstr("is not supported")) << sql;
  }
}

TEST(SqlTest, FindsFieldsInEachOther) {
  EXPECT_EQ(Answer("SELECT avg(tuning.wallclock), avg(tuning_wallclock) FROM events", kPages),
            "2|2");
  EXPECT_EQ(Answer("SELECT tags[0], tags->>1, event->'tags'->>0 FROM events WHERE tags IS NOT NULL",
                   kPages),
            "a|b|a");
  EXPECT_EQ(Answer("SELECT userId, \"userId\", USERID FROM events", R"({"userId":7})"), "7|7|7");
  EXPECT_EQ(Answer("SELECT \"userid\" FROM events", R"({"userId":7})"), "-");
  EXPECT_EQ(Answer("SELECT \"http.status\" FROM events", R"({"http.status":200})"), "200");
  EXPECT_EQ(Answer("SELECT user FROM events", R"({"user":"ann"})"), "ann");
  EXPECT_EQ(Answer("SELECT e.type, event.type FROM events e", R"({"type":"own"})"), "web|own");
}

constexpr std::int64_t kHourUs = 3'600'000'000;

TEST(SqlTest, KnowsWhichEventsAnInnerSelectNeeds) {
  const auto times = [](std::string_view condition) {
    const std::string sql = fmt::format(
        "SELECT t, n FROM (SELECT date_bin('1 hour', time) AS t, count(*) AS n FROM events "
        "GROUP BY 1) e WHERE {}",
        condition);
    return (*ParseSql(sql, {}))->inner->times;
  };
  EXPECT_EQ(times("t >= '1970-01-01 05:00' AND t < '1970-01-01 07:00'").first, 5 * kHourUs);
  EXPECT_EQ(times("t >= '1970-01-01 05:00' AND t < '1970-01-01 07:00'").limit, 8 * kHourUs);
  EXPECT_EQ(times("t = '1970-01-01 05:00'").limit, 6 * kHourUs);
  EXPECT_FALSE(times("n > 5").has_first());
  EXPECT_FALSE(times("t > '1970-01-01 05:00' OR n > 5").has_first());
}

TEST(SqlTest, AsksAView) {
  const Views views = {{"pages",
                        {.sql = "SELECT date_trunc('hour', time) AS t, page, count(*) AS n "
                                "FROM events GROUP BY t, page"}}};
  const auto query = ParseSql("SELECT sum(n) FROM pages WHERE t > '1970-01-02'", {.views = &views});
  ASSERT_TRUE(query.ok()) << ToString(query.status());
  EXPECT_EQ((*query)->inner->view, "pages");
  EXPECT_EQ((*query)->inner->bucket, "events");
  EXPECT_EQ((*query)->inner->times.first, 24 * kHourUs);
}

TEST(SqlTest, SaysWhatIsNoView) {
  const auto check = [](std::string_view sql) {
    const auto query = ParseSql(sql, {});
    return query.ok() ? CheckView(**query) : query.status();
  };
  EXPECT_TRUE(check("SELECT date_bin('10 s', time) t, count(*) FROM events GROUP BY t").ok());
  EXPECT_TRUE(check("SELECT epoch, type, count(*) FROM events GROUP BY 1, 2").ok());
  for (const std::string_view sql :
       {"SELECT count(*) FROM events", "SELECT page, count(*) FROM events GROUP BY page",
        "SELECT time FROM events",
        "SELECT epoch, count(*) FROM events WHERE time > '-1h' GROUP BY epoch",
        "SELECT epoch, count(*) FROM events GROUP BY epoch LIMIT 5",
        "SELECT epoch, count(*) FROM (SELECT epoch FROM events GROUP BY 1) e GROUP BY epoch"}) {
    EXPECT_EQ(check(sql).code(), StatusCode::kInvalidArgument) << sql;
  }
}

TEST(SqlTest, ReadsAViewAsItWasWritten) {
  const View view{.sql = "SELECT \"a\\b\"\n", .since = 7};
  const auto read = DecodeView(EncodeView("pages", view));
  ASSERT_TRUE(read.ok());
  EXPECT_EQ(*read, std::pair(std::string("pages"), view));
  EXPECT_EQ(DecodeView("{}").status().code(), StatusCode::kDataLoss);
}

constexpr std::string_view kOdd =
    R"({"n":7,"big":9007199254740993,"s":"abc123","b":true,"l":[],"m":[1,2],)"
    R"("device":{"os":"Android"}})";

TEST(SqlTest, NamesWithAndWithoutQuotesAreOneField) {
  for (const std::string_view sql :
       {"SELECT n a, \"n\" b FROM events", "SELECT \"n\" a, n b FROM events",
        "SELECT \"n\" a, n FROM events WHERE n = 7 AND \"n\" = 7"}) {
    EXPECT_EQ(Answer(sql, kOdd), "7|7") << sql;
  }
  EXPECT_EQ(Answer("SELECT count(n), count(\"n\") FROM events", kOdd), "1|1");
  EXPECT_EQ(Answer("SELECT \"device\"->>'os' a, device.os b FROM events", kOdd), "Android|Android");
  EXPECT_EQ(Answer("SELECT device.os b, \"device\"->>'os' a FROM events", kOdd), "Android|Android");
  EXPECT_EQ(Answer("SELECT \"public\".\"events\".\"n\" FROM \"public\".\"events\"", kOdd), "7");
}

// What people who know PostgreSQL write.
TEST(SqlTest, ComputesAsPostgresqlDoes) {
  const std::pair<std::string_view, std::string_view> kCases[] = {
      {"date '2026-12-24' + 7", "2026-12-31T00:00:00Z"},
      {"date '2026-12-24' - 1", "2026-12-23T00:00:00Z"},
      {"date '2026-12-24' - date '2026-12-20'", "4"},
      {"extract(epoch from interval '1' day)", "86400"},
      {"extract(epoch from interval '3' hour)", "10800"},
      {"extract(day from interval '3 days 4 hours')", "3"},
      {"b = 'true'", "true"},
      {"l = '[]'", "true"},
      {"1.256::numeric(10,2)", "1.26"},
      {"s::varchar(2)", "ab"},
      {"substring(s from '[0-9]+')", "123"},
      {"substring(s from 'c([0-9])')", "1"},
      {"substring(s from 2 for 2)", "bc"},
      {"regexp_replace(s, '[a-z]', 'x', 'g')", "xxx123"},
      {"big / 1", "9007199254740993"},
      {"n / 2", "3.5"},
      {"2 ^ 3", "8"},
      {"jsonb_array_length(m)", "2"},
      {"jsonb_array_length(l)", "0"},
      {"to_char(timestamp '2026-12-24 15:04:05', 'YYYY-MM-DD HH24:MI:SS Dy Mon')",
       "2026-12-24 15:04:05 Thu Dec"},
      {"to_char(timestamp '2026-12-24 00:04:05', 'HH12:MI AM')", "12:04 AM"},
      {"initcap('hello wORLD')", "Hello World"},
      {"lpad('7', 3, '0')", "007"},
      {"concat_ws('-', 'a', NULL, 'b')", "a-b"},
      {"width_bucket(5, 0, 10, 4)", "3"},
      {"date(timestamp '2026-12-24 15:04:05')", "2026-12-24T00:00:00Z"},
  };
  for (const auto& [expression, answer] : kCases) {
    EXPECT_EQ(Answer(fmt::format("SELECT {} AS x FROM events", expression), kOdd), answer)
        << expression;
  }
}

TEST(SqlTest, FieldsAreThereBehindASelectOfAll) {
  EXPECT_EQ(Answer("WITH o AS (SELECT * FROM events WHERE n > 5) SELECT s, device.os FROM o", kOdd),
            "abc123|Android");
  EXPECT_EQ(
      Answer("SELECT twice, s FROM (SELECT *, n * 2 AS twice FROM events) e WHERE twice > 9", kOdd),
      "14|abc123");
  EXPECT_EQ(Answer("SELECT n FROM (SELECT * FROM (SELECT * FROM events) a WHERE n = 7) b", kOdd),
            "7");
  EXPECT_EQ((*ParseSql("SELECT s FROM (SELECT * FROM events WHERE time > '1970-01-02') e", {}))
                ->times.first,
            24 * kHourUs + 1);
  EXPECT_EQ(ParseSql("SELECT s FROM (SELECT n FROM events) e", {}).status().code(),
            StatusCode::kInvalidArgument);
}

TEST(SqlTest, FindsBoundsOfTimeInFunctions) {
  for (const std::string_view condition :
       {"extract(epoch FROM time) >= 86400", "date_trunc('hour', time) >= '1970-01-02'",
        "time >= 86400.0", "time >= 86400"}) {
    const auto query = ParseSql(fmt::format("SELECT n FROM events WHERE {}", condition), {});
    ASSERT_TRUE(query.ok()) << ToString(query.status());
    EXPECT_EQ((*query)->times.first, 24 * kHourUs) << condition;
  }
}

TEST(SqlTest, FindsAValueAmongMany) {
  std::string list = "'x'";
  for (int i = 0; i < 50; ++i) list += fmt::format(",'{}'", i);
  EXPECT_EQ(
      Answer(fmt::format("SELECT n IN ({0}), s IN ({0}), n NOT IN ({0}) FROM events", list), kOdd),
      "true|false|false");
}

TEST(SqlTest, ReadsExplain) {
  const auto explain = [](std::string_view sql) { return (*ParseSql(sql, {}))->explain; };
  EXPECT_EQ(explain("SELECT count(*) FROM events"), Explain::kNo);
  EXPECT_EQ(explain("EXPLAIN SELECT count(*) FROM events"), Explain::kPlan);
  EXPECT_EQ(explain("explain analyze SELECT count(*) FROM events"), Explain::kAnalyze);
  EXPECT_EQ(explain("EXPLAIN (ANALYZE) SELECT count(*) FROM events"), Explain::kAnalyze);
}

TEST(SqlTest, RandomIsTheSameForAnEvent) {
  std::string events;
  for (int i = 0; i < 1000; ++i) events += fmt::format("{{\"n\":{}}}\n", i);
  const std::string some = Answer("SELECT n FROM events ORDER BY random() LIMIT 5", events);
  EXPECT_EQ(some, Answer("SELECT n FROM events ORDER BY random() LIMIT 5", events));
  EXPECT_NE(some, "0\n1\n2\n3\n4");
  EXPECT_EQ(Answer("SELECT min(random()) >= 0, max(random()) < 1, avg(random()) BETWEEN 0.45 AND "
                   "0.55, count(DISTINCT random()) FROM events",
                   events),
            "true|true|true|1000");
  EXPECT_EQ(
      Answer("SELECT count(*) FROM (SELECT n FROM events) e WHERE random() < 0.5", events).size(),
      3);
}

// Also when the reader goes by the event before.
TEST(SqlTest, FindsFieldsOfObjectsInLists) {
  std::string events;
  for (int i = 0; i < 5; ++i) {
    events +=
        fmt::format("{{\"items\":[{{\"id\":1,\"price\":{}}},{{\"price\":9}}],\"n\":{}}}\n", i, i);
  }
  EXPECT_EQ(
      Answer("SELECT sum(items[0].price), sum(items->1->'price'), sum(n) FROM events", events),
      "10|45|10");
}

TEST(SqlTest, NamesBothFieldsThatANameCouldMean) {
  EXPECT_THAT(Answer("SELECT userid FROM events", "{\"userId\":7}\n{\"UserID\":8}\n"),
              HasSubstr("write \"userId\" or \"UserID\""));
}

TEST(SqlTest, BinsTime) {
  const std::vector<TestChunk> chunks = {
      {"1700000000:1:0:web:a:chunk0", "{\"timestamp\":1700000000.25}\n{}\n"},
      {"1700000009:1:0:web:a:chunk0", "{\"timestamp\":\"2023-11-14T22:13:29.5Z\"}\n"},
      {"1700000011:1:0:web:a:chunk0", "{\"timestamp\":12}\n"}};
  EXPECT_EQ(
      Answer("SELECT date_bin('10 s', time) t, count(*) FROM events GROUP BY t ORDER BY t", chunks),
      "2023-11-14T22:13:20Z|3\n2023-11-14T22:13:30Z|1");
  EXPECT_EQ(Answer("SELECT floor(extract(epoch from time)/10)*10 t, count(*) FROM events "
                   "GROUP BY 1 ORDER BY 1",
                   chunks),
            "1700000000|3\n1700000010|1");
  EXPECT_EQ(Answer("SELECT time FROM events ORDER BY time DESC LIMIT 3", chunks),
            "2023-11-14T22:13:31Z\n2023-11-14T22:13:29.5Z\n2023-11-14T22:13:20.25Z");
  EXPECT_EQ(Answer("SELECT count(*) FROM events WHERE time > '2023-11-14T22:13:20.1Z' AND "
                   "time < '2023-11-14 22:13:29.6'",
                   chunks),
            "2");
  EXPECT_EQ(Answer("SELECT count(*) FROM events WHERE time > now() - interval '1 hour' "
                   "AND epoch <= 1700000009",
                   chunks),
            "2");
}

TEST(SqlTest, ComparesAsSqlDoes) {
  const auto is = [](std::string_view condition) {
    return Answer("SELECT count(*) FROM events WHERE " + std::string(condition), kPages);
  };
  EXPECT_EQ(is("who <> 'ann'"), "1");  // null is not unequal
  EXPECT_EQ(is("NOT who = 'ann'"), "1");
  EXPECT_EQ(is("who IS DISTINCT FROM 'ann'"), "2");
  EXPECT_EQ(is("ms = '10'"), "1");
  EXPECT_EQ(is("ms BETWEEN 10 AND 20"), "2");
  EXPECT_EQ(is("ms IN (10, 30, 77)"), "2");
  EXPECT_EQ(is("ms > -1 AND ms > - 5 AND ms - 5 < 10"), "1");
  EXPECT_EQ(is("ms NOT IN (10, 30)"), "2");
  EXPECT_EQ(is("page LIKE 'ho%' OR who ILIKE 'A_N'"), "3");
  EXPECT_EQ(is("page ~ '^s.*h$'"), "2");
  EXPECT_EQ(is("ok"), "1");
  EXPECT_EQ(is("ok IS NOT TRUE"), "3");
  EXPECT_EQ(is("dc = 1 AND type = 'web'"), "4");
  EXPECT_EQ(is("type = 'api'"), "0");
}

TEST(SqlTest, ComputesWithAggregates) {
  EXPECT_EQ(Answer("SELECT count(DISTINCT who), percentile_cont(0.5) WITHIN GROUP (ORDER BY ms), "
                   "median(ms), stddev(ms), var_pop(ms), min(page), max(page) FROM events",
                   kPages),
            "2|20|20|10|66.66666666666667|home|search");
  EXPECT_EQ(Answer("SELECT page, count(*) FILTER (WHERE ok) * 100 / count(*) FROM events "
                   "GROUP BY page ORDER BY page",
                   kPages),
            "home|50\nsearch|0");
}

TEST(SqlTest, AsksAnAnswerAgain) {
  EXPECT_EQ(
      Answer("SELECT max(n), sum(n) FROM (SELECT page, count(*) n FROM events GROUP BY page) x",
             kPages),
      "2|4");
  EXPECT_EQ(Answer("WITH p AS (SELECT page p, avg(ms) m FROM events GROUP BY 1) "
                   "SELECT p FROM p WHERE m > 1 ORDER BY p DESC LIMIT 1 OFFSET 1",
                   kPages),
            "home");
}

TEST(SqlTest, TakesParameters) {
  EXPECT_EQ(Answer("SELECT count(*) FROM events WHERE page = $1 AND ms >= $2",
                   {{.events = std::string(kPages)}}, {Value::Text("home"), Value::Integer(30)}),
            "1");
}

TEST(SqlTest, KeepsLongIntegers) {
  EXPECT_EQ(Answer("SELECT id, id + 1, sum(id) FROM events GROUP BY id ORDER BY id",
                   "{\"id\":9007199254740993}\n{\"id\":18446744073709551615}\n"),
            "9007199254740993|9007199254740994|9007199254740993\n"
            "18446744073709551615|1.8446744073709552e+19|1.8446744073709552e+19");
  EXPECT_EQ(Answer("SELECT sum(id) FROM events",
                   "{\"id\":9223372036854775807}\n{\"id\":9223372036854775807}\n"),
            "18446744073709551614");
}

TEST(SqlTest, SaysWhatItCannotDoAndWhere) {
  const auto error = [](std::string_view sql) { return Answer(sql, kPages); };
  EXPECT_THAT(error("SELECT count(*) FORM events"), HasSubstr("syntax error"));
  EXPECT_THAT(error("SELECT nope(ms) FROM events"), HasSubstr("no function nope"));
  EXPECT_THAT(error("SELECT page, count(*) FROM events"), HasSubstr("GROUP BY"));
  EXPECT_THAT(error("SELECT * FROM events NATURAL JOIN others"), HasSubstr("NATURAL"));
  EXPECT_THAT(error("SELECT count(*) FROM events WHERE time > 'soon'"),
              HasSubstr("'soon' is not a valid time"));
  EXPECT_THAT(error("SELECT date_trunc('fortnight', time) FROM events"), HasSubstr("fortnight"));
  EXPECT_THAT(error("DELETE FROM events"), HasSubstr("only SELECT"));
  EXPECT_THAT(error("SELECT a FROM events WHERE $1"), HasSubstr("no parameter $1"));
  EXPECT_THAT(error("SELECT rank() FROM events"), HasSubstr("requires OVER"));
}

}  // namespace
}  // namespace carillon::sql
