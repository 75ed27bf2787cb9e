#include "server/node/protocol/candidates.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/ring/ring_builder.h"

namespace carillon {
namespace {

class SearchOrderTest : public testing::Test {
 protected:
  Scene SceneAfter(Duration since_change) const {
    return {.state = &state_,
            .node = state_.members.front().node,
            .self = 0,
            .reachability = &reachability_,
            .time = {.now = Instant(since_change)}};
  }

  const ClusterState state_ = RingOf(30, /*bits=*/6);
  Reachability reachability_;
};

TEST_F(SearchOrderTest, EndsWithTheCandidatesInARingThatHasNotChanged) {
  const Scene scene = SceneAfter(kWideSearchTime);
  const auto order = SearchOrderOf(scene, PartitionId(7), kDefaultBucket);
  EXPECT_EQ(order, CandidatesOf(scene, PartitionId(7), kDefaultBucket));
  EXPECT_EQ(order.size(), kMaxCandidates);
}

TEST_F(SearchOrderTest, GoesOnToAllMembersThatAreUpAfterAChange) {
  const Scene scene = SceneAfter(kWideSearchTime / 2);
  std::vector<MemberIndex> order = SearchOrderOf(scene, PartitionId(7), kDefaultBucket);
  ASSERT_EQ(order.size(), state_.members.size());
  const MemberIndex down = order[kMaxCandidates];
  reachability_.SetDead(scene.NodeOf(down), true);
  std::erase(order, down);
  EXPECT_EQ(SearchOrderOf(scene, PartitionId(7), kDefaultBucket), order);
  order.resize(kMaxCandidates);
  EXPECT_EQ(order, CandidatesOf(scene, PartitionId(7), kDefaultBucket));
}

}  // namespace
}  // namespace carillon
