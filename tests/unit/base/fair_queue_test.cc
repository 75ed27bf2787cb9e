#include "base/process/fair_queue.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

class FairQueueTest : public testing::Test {
 protected:
  // Runs `count` items for 6 ms each, and queues each again. Returns how many were of `counted`.
  int Rotate(int count, WorkKind counted) {
    int found = 0;
    for (int i = 0; i < count; ++i) {
      const auto [kind, item] = queue_.Pop();
      queue_.Charge(kind, std::chrono::milliseconds(6));
      queue_.Push(kind, item);
      if (kind == counted) ++found;
    }
    return found;
  }

  FairQueue<int> queue_;
};

TEST_F(FairQueueTest, KeepsTheOrderWithinAKind) {
  for (int i = 0; i < 3; ++i) queue_.Push(WorkKind::kHistory, i);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(queue_.Pop().second, i);
  EXPECT_TRUE(queue_.empty());
}

TEST_F(FairQueueTest, AShareDependsOnTheWeightAndNotOnTheNumberOfItems) {
  for (int i = 0; i < 32; ++i) queue_.Push(WorkKind::kJobs, i);
  queue_.Push(WorkKind::kQueries, 0);
  EXPECT_EQ(Rotate(400, WorkKind::kQueries), 300);
}

TEST_F(FairQueueTest, AKindThatWasIdleGoesNextButHasSavedNothing) {
  for (int i = 0; i < 100; ++i) queue_.Push(WorkKind::kHistory, i);
  EXPECT_EQ(Rotate(1000, WorkKind::kHistory), 1000);
  queue_.Push(WorkKind::kRepair, 0);
  EXPECT_EQ(Rotate(1, WorkKind::kRepair), 1);
  EXPECT_EQ(Rotate(10, WorkKind::kRepair), 5);
}

TEST_F(FairQueueTest, AKindPaysOnlyBrieflyForAnItemThatHung) {
  queue_.Charge(WorkKind::kRepair, std::chrono::hours(1));
  queue_.Push(WorkKind::kRepair, 0);
  queue_.Push(WorkKind::kHistory, 0);
  EXPECT_EQ(Rotate(34, WorkKind::kRepair), 0);
  EXPECT_EQ(Rotate(10, WorkKind::kRepair), 5);
}

}  // namespace
}  // namespace carillon
