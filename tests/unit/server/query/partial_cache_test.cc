#include "server/query/compute/partial_cache.h"

#include <chrono>

#include <gtest/gtest.h>

namespace carillon {
namespace {

TEST(PartialCacheTest, KeepsOnlyTheResultsThatQueriesStillUse) {
  constexpr PartialCache::Key kUsed{1, 0};
  constexpr PartialCache::Key kSuperseded{2, 0};
  constexpr PartialCache::Key kRecent{3, 0};
  const auto minute = [](int number) { return Instant() + std::chrono::minutes(number); };
  PartialCache cache(1 << 20);
  cache.Keep(kUsed, {.partial = "a", .counts = {}});
  cache.Keep(kSuperseded, {.partial = "b", .counts = {}});
  cache.DropUnused(minute(0));
  cache.Keep(kRecent, {.partial = "c", .counts = {}});
  cache.DropUnused(minute(10));
  ASSERT_NE(cache.Find(kUsed), nullptr);
  cache.DropUnused(minute(20));
  EXPECT_EQ(cache.Find(kSuperseded), nullptr);
  EXPECT_NE(cache.Find(kRecent), nullptr);
  cache.DropUnused(minute(39));
  EXPECT_NE(cache.Find(kUsed), nullptr);
}

}  // namespace
}  // namespace carillon
