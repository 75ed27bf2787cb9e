#include "query/plan/view.h"

#include <gtest/gtest.h>

#include "base/time/event_time.h"
#include "query/compute.h"

namespace carillon::sql {
namespace {

constexpr std::int64_t kNovember14 = 1'699'920'000 * kSecondUs;  // of 2023, at 00:00

std::shared_ptr<const Query> Parsed(const std::string& sql, std::int64_t now_us = kNovember14) {
  const Views views = {
      {"v",
       {.sql = "SELECT date_bin('1 h', time) AS t, date_trunc('week', time) AS "
               "week, page, count(*) AS n, sum(ms) AS ms FROM events GROUP BY 1, 2, 3"}}};
  auto query = ParseSql(sql, {.now_us = now_us, .parameters = {}, .views = &views});
  EXPECT_TRUE(query.ok()) << ToString(query.status());
  return *std::move(query);
}

// Of November 13 to 16: "+" for a day that is taken whole.
std::string WholeDays(const std::string& sql) {
  const auto query = Parsed(sql);
  std::string days;
  for (int day = -1; day < 3; ++day) {
    days += GroupsWholeDay(ReaderOf(*query), kNovember14 + day * kDayUs) ? '+' : '-';
  }
  return days;
}

Bytes Fingerprint(const std::string& sql, std::int64_t now_us = kNovember14) {
  return FingerprintOfWholeDays(ReaderOf(*Parsed(sql, now_us)));
}

TEST(ViewTest, ADayIsWholeIfNoBoundOfTimeCutsIt) {
  const std::string sum = "SELECT sum(n) FROM v";
  EXPECT_EQ(WholeDays(sum), "++++");
  EXPECT_EQ(WholeDays(sum + " WHERE t >= '2023-11-14'"), "-+++");
  EXPECT_EQ(WholeDays(sum + " WHERE t > '2023-11-14'"), "--++");
  EXPECT_EQ(WholeDays(sum + " WHERE t < '2023-11-15'"), "++--");
  EXPECT_EQ(WholeDays(sum + " WHERE t <= '2023-11-15'"), "++--");
  EXPECT_EQ(WholeDays(sum + " WHERE t BETWEEN '2023-11-13 01:00' AND '2023-11-16 12:00'"), "-++-");
}

TEST(ViewTest, OnlyGroupsAreMadeOfWholeDays) {
  EXPECT_EQ(WholeDays("SELECT n FROM v"), "----");
  EXPECT_EQ(WholeDays("SELECT sum(n) FROM v WHERE random() < 0.5"), "----");
  EXPECT_EQ(WholeDays("SELECT s FROM (SELECT page, sum(n) AS s FROM v GROUP BY 1) AS x"), "++++");
}

TEST(ViewTest, BoundsOfTimeAndWhatFollowsTheGroupsAreNotInTheFingerprint) {
  const std::string sql = "SELECT page, sum(n) FROM v WHERE t > '-30d' GROUP BY 1";
  EXPECT_EQ(Fingerprint(sql), Fingerprint(sql, kNovember14 + kSecondUs));
  EXPECT_EQ(Fingerprint(sql), Fingerprint(sql + " ORDER BY 2 LIMIT 3"));
}

TEST(ViewTest, AllElseIsInTheFingerprint) {
  const Bytes plain = Fingerprint("SELECT sum(n) FROM v");
  for (const char* other :
       {"SELECT sum(ms) FROM v", "SELECT max(n) FROM v", "SELECT sum(n) FROM v GROUP BY page",
        "SELECT sum(n) FROM v WHERE page = 'a'", "SELECT sum(n) FILTER (WHERE t > '-1d') FROM v"}) {
    EXPECT_NE(Fingerprint(other), plain) << other;
  }
  // A week begins before most of its days; the others are no bounds.
  for (const char* condition : {"week >= '-3d'", "t = '-3d'", "t > '-3d' OR n > 1"}) {
    const std::string sql = std::string("SELECT sum(n) FROM v WHERE ") + condition;
    EXPECT_NE(Fingerprint(sql), Fingerprint(sql, kNovember14 + kDayUs)) << condition;
  }
}

}  // namespace
}  // namespace carillon::sql
