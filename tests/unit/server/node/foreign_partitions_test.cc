#include "server/node/read/foreign_partitions.h"

#include "tests/unit/server/node/three_nodes_fixture.h"

namespace carillon {
namespace {

using testing::ElementsAre;

// This node is home of every partition but the first.
class ForeignPartitionsTest : public ThreeNodesFixture {
 protected:
  ForeignPartitionsTest() {
    ClusterState state = State();
    state.placement[0].homes = {1, 2};
    Start({.state = Share(std::move(state)), .acceptor = {}, .lives = {54, 55}});
    effects_.clear();
  }

  // Another node asks this one to store a line of partition `partition`.
  void TakeLine(std::uint16_t partition) {
    const ChunkInfo chunk{.key = *ParseChunkKey(fmt::format("{}:1:c:WEB::chunk1", kNow)),
                          .events = 1,
                          .raw_bytes = 10,
                          .value_bytes = 5,
                          .value_crc = 42};
    Step(PeerRequest{
        .request = RequestId(++request_),
        .sender = SenderOf(2),
        .message = ReplicaCommit{
            .place = {.partition = PartitionId(partition)},
            .commit = {.bucket = "events", .epoch = Epoch(kNow), .dc = "1", .chunks = {chunk}}}});
  }
  // Which partitions it looks at when it is asked for the fifth.
  std::vector<PartitionId> Scanned() {
    (void)Take<ScanSeconds>();
    Step(PeerRequest{.request = RequestId(++request_),
                     .sender = SenderOf(2),
                     .message = ReplicaScan{.bucket = "events",
                                            .partitions = {PartitionId(5)},
                                            .range = {Epoch(kNow), Epoch(kNow + 1)}}});
    const auto scans = Take<ScanSeconds>();
    return scans.size() == 1 ? scans[0].partitions : std::vector<PartitionId>();
  }
  // The node looks what its store holds, and finds these.
  void Look(const StatusOr<std::vector<PartitionId>>& held) {
    Pass(Handoff::kIdlePause);
    for (const ListHeld& look : Take<ListHeld>()) {
      Step(HeldDone{.operation = look.operation,
                    .status = held.status(),
                    .partitions = held.value_or(std::vector<PartitionId>())});
    }
    for (const ListDigests& digests : Take<ListDigests>()) {  // nothing is given away this time
      Step(DigestsDone{.operation = digests.operation, .status = Unavailable("later")});
    }
  }

 private:
  std::uint64_t request_ = 900;
};

TEST_F(ForeignPartitionsTest, AScanShowsWhatWasTakenAsAFallback) {
  EXPECT_THAT(Scanned(), ElementsAre(PartitionId(5)));
  TakeLine(0);
  EXPECT_THAT(Scanned(), ElementsAre(PartitionId(0), PartitionId(5)));
}

TEST_F(ForeignPartitionsTest, AScanShowsNoMoreThanWasAskedForWhenAHomeTakesALine) {
  TakeLine(4);
  EXPECT_THAT(Scanned(), ElementsAre(PartitionId(5)));
}

TEST_F(ForeignPartitionsTest, WhatTheStoreHoldsForOthersIsShownUntilItHasGone) {
  Look(std::vector{PartitionId(0), PartitionId(4)});
  EXPECT_THAT(Scanned(), ElementsAre(PartitionId(0), PartitionId(5)));
  Look(std::vector{PartitionId(4)});
  EXPECT_THAT(Scanned(), ElementsAre(PartitionId(5)));
}

TEST_F(ForeignPartitionsTest, ALineWhoseWriteALookDidNotSeeIsShownOnceItIsStored) {
  TakeLine(0);
  const auto store = Take<StoreCommit>();
  ASSERT_EQ(store.size(), 1u);
  Look(std::vector<PartitionId>());  // before it is in the index
  Step(WriteDone{.operation = store[0].operation, .status = OkStatus()});
  EXPECT_THAT(Scanned(), ElementsAre(PartitionId(0), PartitionId(5)));
}

TEST_F(ForeignPartitionsTest, ADiskThatCannotBeReadIsNotOneThatHoldsNothing) {
  Look(std::vector{PartitionId(0)});
  Look(Unavailable("a disk"));
  EXPECT_THAT(Scanned(), ElementsAre(PartitionId(0), PartitionId(5)));
}

TEST(ForeignPartitionsLookTest, WhatIsTakenDuringALookStays) {
  ForeignPartitions foreign;
  foreign.Take(PartitionId(1));
  foreign.BeginLook();
  foreign.Take(PartitionId(2));
  EXPECT_THAT(foreign.With({}), ElementsAre(PartitionId(1), PartitionId(2)));
  foreign.EndLook({});
  EXPECT_THAT(foreign.With({}), ElementsAre(PartitionId(2)));
}

TEST(ForeignPartitionsLookTest, ALookThatFailsForgetsNothing) {
  ForeignPartitions foreign;
  foreign.Take(PartitionId(1));
  foreign.BeginLook();
  foreign.BeginLook();
  EXPECT_THAT(foreign.With({}), ElementsAre(PartitionId(1)));
}

TEST(ForeignPartitionsLookTest, AScanSaysWhatItMayNotHaveBeenShown) {
  const Instant now(std::chrono::seconds(100));
  ForeignPartitions foreign;
  EXPECT_TRUE(foreign.GapsAt(now).hints_unknown);  // from an earlier life
  foreign.BeginLook();
  foreign.EndLook({PartitionId(1)});
  EXPECT_EQ(foreign.GapsAt(now), ScanGaps());
  foreign.HandleGivenAway(PartitionId(1), now);
  const auto later = now + std::chrono::seconds(2);
  EXPECT_THAT(foreign.GapsAt(later).given_away,
              ElementsAre(ScanGaps::GivenAway{PartitionId(1), std::chrono::seconds(2)}));
  EXPECT_EQ(foreign.GapsAt(now + 2 * ForeignPartitions::kRemembered), ScanGaps());
}

TEST(ForeignPartitionsLookTest, OnlyAPartitionWithLinesLeavesAGapWhenItIsGivenAway) {
  const Instant now(std::chrono::seconds(100));
  const std::set all = {PartitionId(1), PartitionId(2), PartitionId(3)};
  ForeignPartitions foreign;
  foreign.BeginLook();
  foreign.EndLook({});
  foreign.Take(PartitionId(2));
  for (int look = 0; look < 3; ++look) {
    foreign.BeginLook();
    foreign.EndLook(all);
  }
  foreign.Take(PartitionId(3));
  for (const PartitionId partition : all) foreign.HandleGivenAway(partition, now);
  EXPECT_THAT(foreign.GapsAt(now).given_away,
              ElementsAre(ScanGaps::GivenAway{PartitionId(2), Duration::zero()},
                          ScanGaps::GivenAway{PartitionId(3), Duration::zero()}));
}

TEST(MovedPartitionsTest, ShowsWhatHasMovedAwayBeforeTheNextLook) {
  const Member self{.node = NodeId(Uuid{{1}}), .name = "a"};
  const ClusterState before = FirstState(Uuid{{9}}, self, 3);
  ClusterState now = before;
  now.members.push_back({.node = NodeId(Uuid{{2}}), .name = "b"});
  now.placement[5].homes = {1};
  ForeignPartitions foreign;
  foreign.TakeMovedAway(before, now, self.node);
  EXPECT_EQ(foreign.With({}), std::vector{PartitionId(5)});
}

}  // namespace
}  // namespace carillon
