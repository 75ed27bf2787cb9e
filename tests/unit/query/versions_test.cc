#include "query/plan/versions.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "query/parser/sql.h"

namespace carillon::sql {
namespace {

TEST(VersionsTest, OnlyPlainQueriesAreTheSameInVersion3) {
  const auto is_same = [](const std::string& condition) {
    return IsSameInVersion3(
        **ParseSql("SELECT page, avg(ms) FROM a WHERE " + condition + " GROUP BY 1", {}));
  };
  EXPECT_TRUE(is_same("time > '2024-03-07 06:00' AND status >= 500 AND page IN ('a', 'b')"));
  for (const char* condition :
       {"ok = 't'", "x = y", "x.y = 1", "event LIKE '%x%'", "coalesce(paid, time) > now()",
        "time::date = '2024-03-07 06:00'"}) {
    EXPECT_FALSE(is_same(condition)) << condition;
  }
}

TEST(VersionsTest, AStoredViewKeepsItsKeysAndAggregates) {
  const Views views = {{"v", {.sql = R"(SELECT epoch, to_char(ms, '999') AS a,
      count(to_char(x, '99')), count(to_char(y, '99')), count(to_char(x, '99')),
      count(time::date = '2024-03-07'), count(time::date = '2024-03-07 06:00')
      FROM events GROUP BY epoch, to_char(ms, '999'))"}}};
  EXPECT_FALSE(ParseSql(views.at("v").sql, {}).ok());
  const auto query = ParseSql("SELECT a FROM v", {.views = &views});
  ASSERT_TRUE(query.ok()) << query.status();
  const Query& view = *(*query)->inner;
  EXPECT_EQ(view.keys.size(), 2U);
  EXPECT_EQ(view.aggregates.size(), 4U);
  EXPECT_THAT(view.warnings, testing::Contains(testing::HasSubstr("does not accept '999'")));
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

}  // namespace
}  // namespace carillon::sql
