#include <gtest/gtest.h>

#include "tests/unit/storage/store_fixture.h"

namespace carillon {
namespace {

class StoreHoursTest : public StoreFixture {
 protected:
  HourTotals SumOfLists() const {
    HourTotals totals;
    const auto held = store_->HeldPartitions().value();
    for (const PartitionId partition : held) {
      const auto digests = store_->ListDigests(partition).value();
      for (const HourDigest& one : digests) {
        HourTotal& total = totals[{one.bucket, one.hour}];
        total.digest.Add(one.digest);
        total.partitions.push_back(partition);
      }
    }
    return totals;
  }

  void PutInHour(std::uint64_t hours_ago, std::uint64_t number) {
    ChunkWrite chunk = TestChunk(number, "value", Epoch(kTestNow - (hours_ago * 3600)));
    chunk.sync = SyncMode::kOs;
    ASSERT_TRUE(Put(chunk).status.ok());
  }
};

TEST_P(StoreHoursTest, TheSumsFollowWritesDropsAndSplitsOnTwoDisks) {
  options_.directories.push_back(options_.directories.front() + "2");
  Open();
  for (std::uint64_t number = 0; number < 200; ++number) {
    PutInHour(number % 50, number);
    ASSERT_EQ(store_->SumHours().value(), SumOfLists()) << number;
  }
  PutInHour(60, 0);
  const HourTotals before = store_->SumHours().value();
  EXPECT_EQ(before.size(), 51U);
  ASSERT_TRUE(store_->DropPartition(before.begin()->second.partitions.front()).ok());
  EXPECT_FALSE(store_->SumHours()->contains(before.begin()->first));
  EXPECT_EQ(store_->SumHours().value(), SumOfLists());
  ASSERT_TRUE(store_->SetPartitionBits(kTestPartitionBits + 1).ok());
  EXPECT_EQ(store_->SumHours().value(), SumOfLists());
}

INSTANTIATE_TEST_SUITE_P(Grounds, StoreHoursTest,
                         testing::Values(Ground::kSimulated, Ground::kMachine), GroundName);

}  // namespace
}  // namespace carillon
