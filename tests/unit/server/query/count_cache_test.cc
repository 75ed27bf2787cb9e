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

}  // namespace
}  // namespace carillon
