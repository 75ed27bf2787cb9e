#include "server/query/counts/count_cache.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace carillon {
namespace {

TEST(CountCacheTest, RestoresOnlyTheNewestHoursThatFit) {
  CountCache cache(25'000);
  CountCache::Hours saved;
  for (std::uint64_t hour = 0; hour < 5; ++hour) {
    saved[hour].block = std::make_shared<const Bytes>(10'000, 'x');
  }
  cache.Restore("events", saved);
  EXPECT_THAT(cache.CurrentHours("events", 0),
              testing::ElementsAre(testing::Key(3U), testing::Key(4U)));
}

TEST(CountCacheTest, CountsAnHourAgainOnceALoadHasLeftIt) {
  CountCache cache(25'000);
  CountCache::Entries made;
  made[0].block = std::make_shared<const Bytes>("block");
  cache.Add("events", kStepOfHours, {}, &made);
  const auto write = [&](std::uint64_t first, std::uint64_t limit) {
    Feed::News news;
    news.changed["events"].Add(EpochsFrom(first, limit));
    cache.HandleNews(news);
  };
  bool waits = false;
  const auto is_due_at = [&](int second) {
    EpochSet hours;
    hours.Add(EpochsOfHour(0));
    waits = cache.EraseCached("events", Instant() + std::chrono::seconds(second), &hours);
    return !hours.empty();
  };
  write(5, 6);
  EXPECT_FALSE(is_due_at(20) || is_due_at(40) || waits) << "one late event";
  write(600, 1200);
  EXPECT_FALSE(is_due_at(60));
  write(1200, 3600);
  EXPECT_FALSE(is_due_at(80));
  EXPECT_TRUE(waits);
  EXPECT_TRUE(is_due_at(100));
}

}  // namespace
}  // namespace carillon
