#include "collector/sizing.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

CollectorSizing SizingWith(std::size_t cores, std::uint64_t memory_mib,
                           const CollectorConfig& config = {}) {
  return SizeCollector(config, {.cores = cores, .memory_bytes = memory_mib << 20});
}

TEST(CollectorSizingTest, ThreadsFollowCoresAndMemory) {
  EXPECT_EQ(SizingWith(2, 65'536).threads, 2U);
  EXPECT_EQ(SizingWith(96, 1024).threads, 4U);
  EXPECT_EQ(SizingWith(96, 100).threads, 1U);
  EXPECT_EQ(SizingWith(384, 65'536).threads, 16U);
}

TEST(CollectorSizingTest, ConfiguredThreadsWin) {
  CollectorConfig config;
  config.threads = 64;
  EXPECT_EQ(SizingWith(2, 512, config).threads, 64U);
}

TEST(CollectorSizingTest, RequestsGetAQuarterOfTheMemoryAndTheLargestFits) {
  EXPECT_EQ(SizingWith(2, 65'536).request_bytes, 256U << 20);
  EXPECT_EQ(SizingWith(2, 512).request_bytes, 128U << 20);
  EXPECT_EQ(SizingWith(2, 128).request_bytes, 104U << 20);
}

TEST(CollectorSizingTest, AcceptedRequestsGetAQuarterOfTheMemory) {
  EXPECT_EQ(SizingWith(2, 65'536).waiting_bytes, 256U << 20);
  EXPECT_EQ(SizingWith(2, 256).waiting_bytes, 64U << 20);
}

}  // namespace
}  // namespace carillon
