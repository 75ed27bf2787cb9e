#include "server/node/read/own_chunk.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <vector>

#include "server/node/protocol/request_checks.h"

namespace carillon {
namespace {

// Four members; all partitions have the same replicas.
class OwnChunkTest : public testing::Test {
 protected:
  static constexpr const char* kKey = "1700000000:1:cell0:WEB::chunk7";

  OwnChunkTest() {
    for (const std::uint8_t index : {1, 2, 3}) state_.members.push_back({.node = NodeAt(index)});
  }

  static NodeId NodeAt(std::uint8_t index) {
    Uuid uuid;
    uuid.bytes[0] = index + 1;
    return NodeId(uuid);
  }
  std::vector<int> WhoServes(const PartitionHomes& homes, std::uint32_t n_val) {
    state_.placement.assign(state_.placement.size(), homes);
    state_.buckets.at("events").n_val = n_val;
    std::vector<int> serving;
    for (std::uint8_t index = 0; index < 4; ++index) {
      if (FindOwnChunk(state_, NodeAt(index), "events", kKey)) serving.push_back(index);
    }
    return serving;
  }

  ClusterState state_ = FirstState(NodeAt(9).value(), {.node = NodeAt(0)}, 3);
};

TEST_F(OwnChunkTest, GivesThePartitionAndTheKey) {
  const ChunkPlace place = FindOwnChunk(state_, NodeAt(0), "events", kKey).value_or(ChunkPlace{});
  EXPECT_EQ(place.partition, PlaceOf(state_, "events", kKey).partition);
  EXPECT_EQ(ToString(place.key), kKey);
}

TEST_F(OwnChunkTest, OnlyTheReplicasOfTheBucketServe) {
  EXPECT_EQ(WhoServes({.homes = {3, 1, 0}}, 3), std::vector({0, 1, 3}));
  EXPECT_EQ(WhoServes({.homes = {3, 1, 0}}, 1), std::vector({3}));
}

TEST_F(OwnChunkTest, DuringAMoveThePhaseDecidesWhoServes) {
  PartitionHomes moving{.homes = {0, 1, 2}, .next = {1, 2, 3}, .phase = Phase::kDual};
  EXPECT_EQ(WhoServes(moving, 3), std::vector({0, 1, 2}));
  moving.phase = Phase::kReadNew;
  EXPECT_EQ(WhoServes(moving, 3), std::vector({1, 2, 3}));
}

TEST_F(OwnChunkTest, FindsNothingForAStrangerABadKeyOrAnUnknownBucket) {
  EXPECT_FALSE(FindOwnChunk(state_, NodeAt(8), "events", kKey));
  EXPECT_FALSE(FindOwnChunk(state_, NodeAt(0), "events", "no key"));
  EXPECT_FALSE(FindOwnChunk(state_, NodeAt(0), "other", kKey));
}

}  // namespace
}  // namespace carillon
