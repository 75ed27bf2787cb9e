#include "server/node/write/bucket_quota.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace carillon {
namespace {

TEST(BucketQuotaTest, RemembersARefusalForAWhileAndUnderTheSameQuota) {
  std::map<std::string, BucketProperties> buckets;
  buckets["small"].quota_bytes_per_second = 100;
  const Instant start = Instant() + std::chrono::hours(1);
  BucketQuota quota;
  ASSERT_TRUE(quota.Take("small", buckets["small"], 80, start).ok());
  EXPECT_THAT(quota.RefusedLately(buckets, start), testing::IsEmpty());
  ASSERT_FALSE(quota.Take("small", buckets["small"], 80, start).ok());
  const Instant later = start + std::chrono::seconds(1);
  ASSERT_TRUE(quota.Take("small", buckets["small"], 80, later).ok());
  EXPECT_THAT(quota.RefusedLately(buckets, later), testing::ElementsAre("small"));
  EXPECT_THAT(quota.RefusedLately(buckets, start + BucketQuota::kRefusalShown), testing::IsEmpty());
  buckets["small"].quota_bytes_per_second = 200;
  EXPECT_THAT(quota.RefusedLately(buckets, later), testing::IsEmpty());
}

}  // namespace
}  // namespace carillon
