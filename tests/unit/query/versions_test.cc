#include "query/plan/versions.h"

#include <algorithm>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "query/parser/sql.h"
#include "tests/unit/query/answer.h"

namespace carillon::sql {
namespace {

TEST(VersionsTest, AStoredViewKeepsItsKeysAndAggregates) {
  const Views views = {{"v", {.sql = R"(SELECT epoch, to_char(ms, '999S') AS a,
      count(to_char(x, '99S')), count(to_char(y, '99S')), count(to_char(x, '99S')),
      count(time::date = '2024-03-07'), count(time::date = '2024-03-07 06:00')
      FROM events GROUP BY epoch, to_char(ms, '999S'))"}}};
  EXPECT_FALSE(ParseSql(views.at("v").sql, {}).ok());
  const auto query = ParseSql("SELECT a FROM v", {.views = &views});
  ASSERT_TRUE(query.ok()) << query.status();
  const Query& view = *(*query)->inner;
  EXPECT_EQ(view.keys.size(), 2U);
  EXPECT_EQ(view.aggregates.size(), 4U);
  EXPECT_THAT(view.warnings, testing::Contains(testing::HasSubstr("does not accept '999S'")));
}

TEST(VersionsTest, NewSqlNeedsItsVersionAlsoWithStages) {
  for (const char* value : {"to_char(ms, '990.0')", "repeat(a, 2)", "json_object_agg(a, b)",
                            "(SELECT sum(n) FROM unnest(sizes) n)"}) {
    EXPECT_EQ(VersionNeededBy(fmt::format("SELECT {} FROM a", value)), 6) << value;
    EXPECT_EQ(VersionNeededBy(fmt::format("SELECT {} FROM a, b", value)), 6) << value;
  }
  const auto first_row = [](std::string_view column) {
    return VersionNeededBy(fmt::format(
        "SELECT (SELECT {} FROM b WHERE b.t > a.t ORDER BY b.t LIMIT 1) FROM a", column));
  };
  EXPECT_EQ(first_row("page"), 6);
  EXPECT_EQ(first_row("t"), kOldestSqlVersion);
  EXPECT_EQ(VersionNeededBy("SELECT 1 FROM a, LATERAL (SELECT x FROM b WHERE k = a.k) c"), 6);
  EXPECT_EQ(VersionNeededBy("SELECT 1 FROM a, LATERAL (SELECT sum(x) FROM b WHERE k = a.k) c"), 7);
  EXPECT_EQ(VersionNeededBy("SELECT 1 FROM a, LATERAL (SELECT x FROM b WHERE k = 1) c"),
            kOldestSqlVersion);
}

TEST(VersionsTest, AnEarlierViewMayHaveMissedNestedValuesOfAQuotedName) {
  const Views views = {{"v",
                        {.sql = R"(SELECT epoch, max("user.name") FROM events GROUP BY 1)",
                         .is_of_version_4 = false}}};
  EXPECT_EQ((*ParseSql("SELECT * FROM v", {.views = &views}))->inner->warnings.size(), 1U);
}

TEST(VersionsTest, WarnsOfCorrectionsOnlyInEarlierViews) {
  for (const bool is_new : {false, true}) {
    const View view{.sql = "SELECT epoch, max(coalesce(paid, time)) FROM events GROUP BY 1",
                    .is_of_version_4 = is_new};
    const Views views = {*DecodeView(EncodeView("v", view))};
    EXPECT_EQ((*ParseSql("SELECT * FROM v", {.views = &views}))->inner->warnings.empty(), is_new);
  }
}

constexpr std::string_view kSpacedEvent =
    R"({"status": 500, "m": "\u00fc", "l": [1, 2], "user": {"id": 7}, "a.b": 1})";

TEST(VersionsTest, SqlOfVersion3KeepsItsRules) {
  const auto both = [](const std::string& value) {
    const std::string sql = "SELECT " + value + " FROM events";
    return Answer(WithRulesOfVersion3(sql), kSpacedEvent) + " / " + Answer(sql, kSpacedEvent);
  };
  EXPECT_EQ(both("left(event::text, 13)"), R"({"status": 50 / {"status":500)");
  EXPECT_EQ(both("left(event || '', 13)"), R"({"status": 50 / {"status":500)");
  EXPECT_EQ(both("l::text, event->>'l'"), "[1, 2]|[1, 2] / [1,2]|[1,2]");
  EXPECT_EQ(both(R"("user.id", "a.b", event.user.id)"), "-|1|7 / 7|1|7");
  EXPECT_EQ(both("event ~ ':.500', event::text !~ ':.500'"), "true|false / false|true");
  EXPECT_EQ(both("event LIKE '%ü%', lower(event::text) LIKE '%ü%'"), "true|true / true|true");
}

TEST(VersionsTest, ASearchFindsTheSpellingOfEitherVersion) {
  for (const char* condition :
       {R"(strpos(event::text, '"status": 5') > 0)", R"(strpos(event::text, '"status":5') > 0)",
        R"(strpos(lower(event::text), '\u00fc') > 0)", "strpos(event::text, 'ü') > 0",
        R"(left(split_part(event::text, '"status": ', 2), 3) = '500')",
        R"x(substring(event::text FROM '"status":\s(\d+)') = '500')x",
        R"x(substring(event::text FROM '"m":\s*"(.)') = 'ü')x"}) {
    EXPECT_EQ(Answer(std::string("SELECT status FROM events WHERE ") + condition, kSpacedEvent),
              "500")
        << condition;
  }
}

TEST(VersionsTest, AViewKeepsTheRulesOfItsVersion) {
  for (const bool is_new : {false, true}) {
    const Views views = {{"v",
                          {.sql = R"(SELECT epoch, max("user.id") FROM events GROUP BY 1)",
                           .is_of_version_4 = is_new}}};
    const auto query = *ParseSql("SELECT * FROM v", {.views = &views});
    const auto is_dotted = [](const Column& column) { return column.path.is_dotted(); };
    EXPECT_EQ(std::ranges::any_of(query->inner->columns, is_dotted), is_new);
  }
}

TEST(VersionsTest, StoredSqlKeepsTheRulesOfItsVersionForJsonInStrings) {
  const std::string sql = "SELECT jsonb_typeof(m::jsonb) FROM events -- of each line";
  constexpr std::string_view kEvent = R"({"m":"[1]"})";
  const std::string marked = SqlToStore(sql);
  EXPECT_EQ(SqlOfStored(marked), sql);
  EXPECT_EQ(Answer(marked, kEvent), "array");
  EXPECT_THAT(Answer(marked + " ", kEvent), testing::HasSubstr("needs Carillon 0.5.0"));
  EXPECT_EQ(Answer(SqlToRun({.sql = marked, .is_of_version_4 = true}), kEvent), "array");
  EXPECT_EQ(Answer(SqlToRun({.sql = sql, .is_of_version_4 = true}), kEvent), "string");
  EXPECT_EQ(Answer(SqlToRun({.sql = sql, .is_of_version_4 = false}), kEvent), "string");
  const std::string earlier = SqlOfStored(sql);
  EXPECT_EQ(Answer(earlier, kEvent), "string");
  EXPECT_EQ(SqlOfStored(SqlToStore(earlier)), earlier);
}

// Checks a condition alone, in a query, above a subquery, and in a query with stages.
void ExpectVersion(const std::string& condition, int version) {
  SCOPED_TRACE(condition);
  const std::string mark = version == 4 ? "" : fmt::format("\n/* needs Carillon 0.{}.0", version);
  EXPECT_EQ(WithVersionMark(condition), condition + mark);
  EXPECT_EQ(WithoutVersionMark(condition + mark), condition);
  EXPECT_EQ(SqlToStore(condition) != condition, version > 4);
  EXPECT_EQ(SqlOfStored(SqlToStore(condition)), condition);
  for (const char* from : {"events", "(SELECT * FROM events LIMIT 5) e"}) {
    const std::string sql = fmt::format("SELECT 1 FROM {} WHERE {}", from, condition);
    const auto query = ParseSql(sql, {});
    ASSERT_TRUE(query.ok()) << query.status();
    // Nodes of 0.6 read log columns by another rule, so they compute no share of these.
    const bool has_log_rule = condition.starts_with('_') && (*query)->inner == nullptr;
    EXPECT_EQ(VersionNeededBy(**query), has_log_rule ? 7 : version);
    EXPECT_EQ(VersionNeededBy(sql), version);
  }
  const std::string staged = "SELECT 1 UNION SELECT 2 FROM events WHERE " + condition;
  ASSERT_TRUE(NeedsStages(ParseSql(staged, {}).status()));
  EXPECT_EQ(VersionNeededBy(staged), version);
}

TEST(VersionsTest, TheParserFindsWhatNeedsANewerVersion) {
  for (const char* condition :
       {"m::jsonb ? 'a'", "(event->>'m') :: JSON IS NULL", "CAST(m->>'k' AS jsonb) ? 'a'",
        "m::/* a line */jsonb ? 'a'", "paid > '2024-03-29 00:00 Europe/Berlin'",
        "paid > $$2024-03-29 00:00 Europe/Berlin$$", "time > '2024-03-29 Europe/Berlin'"}) {
    ExpectVersion(condition, 5);
  }
  for (const char* condition : {"_level = 'error'", "_message = 'a'", "_trace_id = 'a'",
                                "_http_status = 500", "_duration_ms > 5 AND m::jsonb ? 'a'"}) {
    ExpectVersion(condition, 6);
  }
}

TEST(VersionsTest, WordsInStringsCommentsAndNamesNeedNoNewerVersion) {
  for (const char* condition :
       {"message LIKE '%body as JSON%'", "message = 'x::jsonb'", "ok -- not m::jsonb",
        "/* CAST(m AS json) */ ok", R"("sent as json" = 1)", "m = '[1]'::jsonb",
        "(m->'k')::jsonb ? 'a'", "json = 'application/json'", "message = '_level'",
        "event->>'_level' = 'error'", "message LIKE '2024-03-29 10:00 GET/index%'"}) {
    ExpectVersion(condition, 4);
  }
  EXPECT_EQ(VersionNeededBy("SELECT page AS json, 1 AS _level FROM events"), 4);
  EXPECT_EQ(VersionNeededBy("line = '2024-03-29 10:00 nginx/1.24'"), 4);
}

TEST(VersionsTest, SqlThatRelease5HasStoredKeepsItsMeaning) {
  const std::string words = "message LIKE '%as JSON%'";
  EXPECT_EQ(SqlOfStored(words + "\n/* needs Carillon 0.5.0"), words);
  // That release missed this cast when it marked SQL, and ran it by its own rules.
  const std::string missed = "SELECT jsonb_typeof(m::/**/jsonb) FROM events";
  EXPECT_EQ(Answer(SqlOfStored(missed), R"({"m":"[1]"})"), "array");
}

TEST(VersionsTest, OnlyACommentSelectsTheRulesOfVersion4) {
  const std::string sql = "SELECT jsonb_typeof(m::jsonb) FROM events WHERE m <> ";
  EXPECT_EQ(Answer(sql + "'\n-- carillon 0.4'", R"({"m":"[1]"})"), "array");
  EXPECT_EQ(Answer(sql + "''\n-- carillon 0.4\nLIMIT 1", R"({"m":"[1]"})"), "string");
}

TEST(VersionsTest, TheMarkOfALaterVersionIsRefused) {
  EXPECT_THAT(Answer("SELECT 1\n/* needs Carillon 0.9.0", "{}"),
              testing::HasSubstr("needs Carillon 0.9.0"));
}

}  // namespace
}  // namespace carillon::sql
