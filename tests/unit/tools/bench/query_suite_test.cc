#include "tools/bench/query_suite.h"

#include <gtest/gtest.h>

#include "query/compute.h"
#include "query/parser/sql.h"
#include "query/plan/fingerprint.h"

namespace carillon {
namespace {

TEST(QuerySuiteTest, EachVariationOfEachQueryIsNewToTheCache) {
  const QueryTarget target{.table = "t", .seconds = {Epoch(10), Epoch(20)}, .id = "i", .user = "u"};
  for (const BenchQuery& query : QueriesOfBusyHours()) {
    const auto one = sql::ParseSql(SqlOf(query, SqlDialect::kCarillon, target, 1), {});
    const auto other = sql::ParseSql(SqlOf(query, SqlDialect::kCarillon, target, 2), {});
    ASSERT_TRUE(one.ok() && other.ok()) << query.name << ": " << one.status();
    EXPECT_NE(sql::FingerprintOf(sql::SourceOf(**one)), sql::FingerprintOf(sql::SourceOf(**other)));
    for (const SqlDialect peer : {SqlDialect::kClickHouse, SqlDialect::kDuckDb}) {
      EXPECT_EQ(SqlOf(query, peer, target, 1).find_first_of("$@"), std::string::npos);
    }
  }
}

TEST(QuerySuiteTest, AnswersMayDifferOnlyInTiesAndRounding) {
  const BenchQuery top{.name = "top", .sql = "", .first_checked = 1};
  const TextRows ours = {{"a", "2.5", "1700000000000"}};
  EXPECT_TRUE(CompareAnswers(top, ours, {{"b", "2.5000000001", "1700000000000"}}).ok());
  EXPECT_FALSE(CompareAnswers(top, ours, {{"a", "2.51", "1700000000000"}}).ok());
  EXPECT_FALSE(CompareAnswers(top, ours, {{"a", "2.5", "1700000000001"}}).ok());
  EXPECT_FALSE(CompareAnswers(top, ours, {{"a", "", "1700000000000"}}).ok());
  EXPECT_FALSE(CompareAnswers(top, ours, {{"a", "2.5"}}).ok());
  EXPECT_FALSE(CompareAnswers(top, ours, {}).ok());
}

}  // namespace
}  // namespace carillon
