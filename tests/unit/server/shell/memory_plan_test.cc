#include "server/shell/memory_plan.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

TEST(MemoryPlanTest, AllBudgetsAndCachesFitInTheMemory) {
  for (std::uint64_t mib = 256; mib <= 65'536; mib *= 2) {
    for (const std::size_t disks : {1U, 4U, 8U}) {
      const MemoryPlan plan = MemoryPlan::For(mib << 20, disks);
      const std::size_t posted_events = plan.request_bodies;
      const std::size_t budgets =
          plan.queries + plan.responses + plan.puts + plan.request_bodies + posted_events;
      const std::size_t caches = plan.query_caches + plan.count_cache + plan.column_cache +
                                 plan.index_cache + disks * plan.index_buffer;
      EXPECT_LT(budgets + caches, mib << 20) << mib << " MiB, " << disks << " disks";
    }
  }
}

TEST(MemoryPlanTest, ALargeNodeHasTheCachesOfEarlierReleases) {
  const MemoryPlan plan = MemoryPlan::For(std::uint64_t{16} << 30, 12);
  EXPECT_EQ(plan.index_cache, 128U << 20);
  EXPECT_EQ(plan.index_buffer, 64U << 20);
  EXPECT_EQ(plan.count_cache, 128U << 20);
  EXPECT_EQ(plan.column_cache, 64U << 20);
}

}  // namespace
}  // namespace carillon
