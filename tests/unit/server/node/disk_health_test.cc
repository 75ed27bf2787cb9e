#include "server/node/node_view.h"
#include "tests/unit/server/node/three_nodes_fixture.h"

namespace carillon {
namespace {

class DiskHealthTest : public ThreeNodesFixture {
 protected:
  DiskHealthTest() {
    Start();
    FindNothingForeign();
  }

  // The watchdog reports, and so many of the other nodes reply that their disks are healthy.
  void Stall(Duration waited, int healthy) {
    Step(DiskStallInput{.waited = waited});
    for (const AskPeer& asked : TakeAsked<EchoRequest>()) {
      if (std::get<EchoRequest>(asked.message).payload != kDiskProbe) continue;
      Reply(asked, EchoReply{.payload = Bytes(healthy-- > 0 ? kDisksHealthy : kDiskProbe)});
    }
  }
  void Request(PeerMessage message) {
    Step(PeerRequest{
        .request = RequestId(++requests_), .sender = SenderOf(2), .message = std::move(message)});
  }
  // The one reply to another node so far.
  PeerReply TakeReply() {
    const std::vector<AnswerPeer> answers = Take<AnswerPeer>();
    EXPECT_EQ(answers.size(), 1u);
    return answers.empty() ? PeerReply() : answers[0].reply;
  }
  OperationId BeginWrite() {
    const ChunkInfo chunk{.key = *ParseChunkKey(fmt::format("{}:1:c:WEB:app:chunk1", kNow))};
    Request(ReplicaCommit{
        .commit = {.bucket = "events", .epoch = Epoch(kNow), .dc = "1", .chunks = {chunk}}});
    return Take<StoreCommit>().at(0).operation;
  }
  Health OwnHealth() const { return ViewOf(*node_, time_.now, 0).HealthOf(0).health; }

  std::uint64_t requests_ = 100;
};

TEST_F(DiskHealthTest, WithdrawsOnlyWhileAMajorityHasHealthyDisks) {
  Stall(DiskHealth::kSlowWait, 2);
  EXPECT_EQ(OwnHealth(), Health::kAlive);
  for (const int healthy : {0, 1, 2, 1, 2}) {
    Stall(DiskStall::kSuspectAfter, healthy);
    EXPECT_EQ(OwnHealth(), healthy == 2 ? Health::kDegraded : Health::kAlive);
    Request(EchoRequest{});
    EXPECT_EQ(TakeReply().version == StateVersion(0), healthy == 2);
  }
  Stall(Duration::zero(), 2);
  EXPECT_EQ(OwnHealth(), Health::kAlive);
}

TEST_F(DiskHealthTest, ADiskIsNotHealthyBetweenTwoSlowCalls) {
  const auto probe = [this] {
    Request(EchoRequest{.payload = Bytes(kDiskProbe)});
    return std::get<EchoReply>(TakeReply().value).payload;
  };
  EXPECT_EQ(probe(), kDisksHealthy);
  Stall(DiskHealth::kSlowWait, 0);
  Stall(Duration::zero(), 0);
  EXPECT_EQ(probe(), kDiskProbe);
  GoTo(time_.now + DiskHealth::kRememberFor);
  EXPECT_EQ(probe(), kDisksHealthy);
}

TEST_F(DiskHealthTest, AnAbandonedWriteThatCompletesLateIsInTheChangeFeed) {
  Request(ReplicaChanges{});
  const LogPosition before = std::get<ChangesReply>(TakeReply().value).position;
  const OperationId write = BeginWrite();
  Stall(DiskStall::kSuspectAfter, 2);
  EXPECT_EQ(TakeReply().status.code(), StatusCode::kUnavailable);
  Step(WriteDone{.operation = write, .status = OkStatus()});
  Stall(Duration::zero(), 2);
  Request(ReplicaChanges{.since = before});
  const auto changes = std::get<ChangesReply>(TakeReply().value);
  EXPECT_EQ(changes.position.sequence, before.sequence + 1);
  EXPECT_TRUE(changes.changed.contains("events"));
}

TEST_F(DiskHealthTest, AWithdrawnNodeListsFromTheOtherReplicas) {
  Stall(DiskStall::kSuspectAfter, 2);
  Step(ListSecondsInput{
      .request = RequestId(1), .bucket = "events", .range = {Epoch(kNow - 10), Epoch(kNow)}});
  Pass(std::chrono::milliseconds(2));
  EXPECT_TRUE(Take<ScanSeconds>().empty());
  for (const AskPeer& asked : TakeAsked<ReplicaScan>()) Reply(asked, ScanReply{});
  EXPECT_FALSE(std::get<SecondsAnswer>(Take<Answer>().at(0).value).partial);
}

TEST_F(DiskHealthTest, WithoutBetterDisksOnlyOverdueOperationsFail) {
  BeginWrite();
  Stall(DiskStall::kSuspectAfter, 0);
  EXPECT_TRUE(Take<AnswerPeer>().empty());
  GoTo(time_.now + DiskStall::kGiveUpAfter);
  const OperationId recent = BeginWrite();
  Stall(DiskStall::kGiveUpAfter, 0);
  EXPECT_THAT(ToString(TakeReply().status), testing::HasSubstr("a disk of n1 hangs"));
  Step(WriteDone{.operation = recent, .status = OkStatus()});
  EXPECT_TRUE(TakeReply().status.ok());
}

TEST_F(DiskHealthTest, QueuesNoMoreBehindTooManyAbandonedOperations) {
  const NodeOptions options{.self = NodeOf(1), .boot = kBoot, .max_requests = 100};
  node_ = std::make_unique<Node>(options, SavedRing{.state = Share(State())},
                                 std::vector<HeardSeal>(), time_);
  Step(StartInput{});
  TellTime();
  for (std::size_t i = 0; i <= options.max_requests; ++i) Request(MeasureStore{});
  GoTo(time_.now + DiskStall::kGiveUpAfter);
  Stall(DiskStall::kGiveUpAfter, 0);
  effects_.clear();
  Request(MeasureStore{});
  Step(TickInput{});
  EXPECT_TRUE(Take<MeasureHeld>().empty());
  EXPECT_EQ(TakeReply().status.code(), StatusCode::kUnavailable);
}

}  // namespace
}  // namespace carillon
