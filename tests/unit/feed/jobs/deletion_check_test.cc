#include "feed/jobs/deletion_check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/time/moment.h"

namespace carillon {
namespace {

constexpr std::uint64_t kCheckedAt = 1'798'280'000;

// Empty: it is accepted.
std::string RefusalOf(DeletionRequest request) {
  request.bucket = "events";
  request.now = WallTime(std::chrono::seconds(kCheckedAt));
  if (request.range.limit == Epoch()) request.range = EpochsFrom(0, kCheckedAt);
  const Status status = CheckDeletion(request);
  EXPECT_TRUE(status.ok() || status.code() == StatusCode::kInvalidArgument);
  return std::string(Message(status));
}

TEST(DeletionCheckTest, RefusesEveryFilterThatIsGivenAndEmpty) {
  for (const char* const empty : {"", " "}) {
    for (const DeletionRequest& request :
         std::vector<DeletionRequest>{{.filter = {.dc = empty}},
                                      {.filter = {.cell = empty}},
                                      {.filter = {.type = empty}},
                                      {.filter = {.subtype = empty}},
                                      {.where = empty}}) {
      EXPECT_THAT(RefusalOf(request), testing::HasSubstr("given and empty"));
    }
  }
  EXPECT_NE(RefusalOf({.filter = {.type = "WEB,"}}), "");
  EXPECT_EQ(RefusalOf({.filter = {"1", "c", "WEB,API", "app"}}), "");
}

TEST(DeletionCheckTest, RefusesTimesThatLookLikeDates) {
  for (const std::uint64_t first : {2026u, 202'612u, 20'261'225u}) {
    EXPECT_THAT(RefusalOf({.range = EpochsFrom(first, kCheckedAt)}),
                testing::HasSubstr("ambiguous"));
  }
  EXPECT_THAT(RefusalOf({.range = EpochsFrom(0, 2'026'122'514)}), testing::HasSubstr("ambiguous"));
  for (const char* const text : {"20261225", "202612251400", "20261225140000"}) {
    EXPECT_FALSE(ParseMoment("--to", text, Epoch(kCheckedAt)).ok()) << text;
  }
  EXPECT_EQ(RefusalOf({.range = EpochsFrom(100, 20'261'399)}), "");
  EXPECT_NE(RefusalOf({.range = EpochsFrom(5, 5)}), "");
}

TEST(DeletionCheckTest, RefusesConditionsThatCannotBeMeant) {
  const std::vector<std::pair<std::string, std::vector<std::string>>> cases = {
      {"always holds",
       {"1=1", "true", "'' = ''", "a = 1 OR 1 = 1", "a = a", "lower(a) = lower(a)",
        "a <> 'x' OR a <> 'y'", "n < 5 OR n >= 5", "a IS NULL OR a IS NOT NULL", "a LIKE '%%'",
        "a ~ ''", "type IS NOT NULL", "event IS NOT NULL", "NOT (a = 1 AND a = 2)", "a >= ''"}},
      {"never holds",
       {"1=2", "false", "a = 1 AND a = 2", "a = 'x' AND a IN ('y', 'z')", "n BETWEEN 9 AND 1",
        "a = 1 AND 1 = 0", "a <> a", "a = NULL", "a NOT IN (1, NULL)"}},
      {"whole event", {"event <> 'purchase'", "event = 'purchase' OR a = 1", "event NOT IN ('a')"}},
      {"ambiguous", {"time >= '20261225'", "time < '20261225140000'", "epoch > 20261225"}},
      {"random()", {"random() < 0.5"}}};
  for (const auto& [reason, conditions] : cases) {
    for (const std::string& condition : conditions) {
      EXPECT_THAT(RefusalOf({.where = condition}), testing::HasSubstr(reason)) << condition;
    }
  }
}

TEST(DeletionCheckTest, AcceptsOrdinaryConditions) {
  for (const char* const condition : {"visitor = 'u1'",
                                      "visitor <> 'u1'",
                                      "1 = 1 AND a = 2",
                                      "event.event <> 'purchase'",
                                      "a IS NULL",
                                      "a IS NOT NULL",
                                      "n > 0.1 AND n < 0.2",
                                      "n > 1 AND n < 2",
                                      "n % 10 = 3",
                                      "a > 'x' AND a < 'y'",
                                      "flag",
                                      "NOT flag",
                                      "flag = true",
                                      "flag = 'true'",
                                      "a = b",
                                      "a LIKE '%x%'",
                                      "event::text LIKE '%bob%'",
                                      "subtype = ''",
                                      "dc = 1",
                                      "day = 20261225",
                                      "time > now() - interval '1 hour'",
                                      "time = '2026-12-25'",
                                      "epoch = 1798280000",
                                      "a IN (1,2,3,4,5,6,7,8,9,10) AND b NOT IN ('x')",
                                      "id = 18446744073709551615",
                                      "a = '7' AND a < 8",
                                      "type = 'WEB' OR type = 'API'",
                                      "a IS DISTINCT FROM NULL"}) {
    EXPECT_EQ(RefusalOf({.where = condition}), "") << condition;
  }
}

}  // namespace
}  // namespace carillon
