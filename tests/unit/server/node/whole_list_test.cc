#include <map>

#include "base/contains.h"
#include "tests/unit/server/node/three_nodes_fixture.h"

namespace carillon {
namespace {

using std::chrono::milliseconds;

// The first node of five lists; each partition has three homes of them.
class WholeListTest : public ThreeNodesFixture {
 protected:
  WholeListTest() {
    ClusterState state = State();
    for (const std::uint8_t number : {4, 5}) state.members.push_back(MemberOf(number));
    for (std::uint16_t p = 0; p < 8; ++p) {
      state.placement[p].homes.clear();
      for (std::uint16_t i = 0; i < 3; ++i) {
        state.placement[p].homes.push_back(static_cast<std::uint16_t>((p + i) % 5));
      }
    }
    state_ = state;
    StartWith(std::move(state));
  }
  void StartWith(ClusterState state) {
    Start({.state = Share(std::move(state)), .acceptor = {}, .lives = {54, 55}});
    EndSaves();
    FindNothingForeign();
  }
  // The ring forgets a sixth member, which was no home.
  void RemoveStandIn() {
    ClusterState before = state_;
    Member& gone = before.members.emplace_back(MemberOf(6));
    gone.role = MemberRole::kLeaving;
    gone.weight = 0;
    StartWith(before);
    HearState(Share(*WithMemberForgotten(before, NodeOf(6))));
    ASSERT_EQ(node_->state().members.size(), 5u);
    effects_.clear();
  }
  // How many members are asked for their lines of partition 1, which has the homes 2, 3, and 4.
  std::size_t HomesAskedByList() {
    Step(ListSecondsInput{.request = RequestId(1),
                          .bucket = "events",
                          .range = {Epoch(kNow - 10), Epoch(kNow)},
                          .filter = {}});
    return static_cast<std::size_t>(
        std::ranges::count_if(TakeAsked<ReplicaScan>(), [](const AskPeer& asked) {
          return NumberOf(asked.to) != 5 &&
                 Contains(std::get<ReplicaScan>(asked.message).partitions, PartitionId(1));
        }));
  }

  void List(const std::map<std::uint8_t, ScanReply>& replies) {
    replies_ = replies;
    Step(ListSecondsInput{.request = RequestId(1),
                          .bucket = "events",
                          .range = {Epoch(kNow - 10), Epoch(kNow)},
                          .filter = {},
                          .allow_partial = true});
    AnswerAll();
  }
  // Who has no reply is silent.
  void AnswerAll() {
    while (true) {
      const auto own = Take<ScanSeconds>();
      const auto others = TakeAsked<ReplicaScan>();
      if (own.empty() && others.empty()) return;
      for (const ScanSeconds& scan : own) {
        Step(ScanDone{.operation = scan.operation, .status = OkStatus()});
      }
      for (const AskPeer& asked : others) {
        for (const auto& [number, reply] : replies_) {
          if (asked.to == NodeOf(number)) Reply(asked, reply);
        }
        if (!replies_.contains(NumberOf(asked.to))) silent_.push_back(asked);
      }
    }
  }
  static std::uint8_t NumberOf(const NodeId& node) { return node.value().bytes[0]; }
  std::optional<SecondsAnswer> Listed() {
    const auto answers = Take<Answer>();
    if (answers.size() != 1 || !answers[0].status.ok()) return std::nullopt;
    return std::get<SecondsAnswer>(answers[0].value);
  }
  static ScanReply WithLine() {
    const ChunkInfo chunk{.key = *ParseChunkKey(fmt::format("{}:1:c:WEB:app:chunk1", kNow - 5)),
                          .events = 1,
                          .raw_bytes = 10,
                          .value_bytes = 5,
                          .value_crc = 42};
    return {.seconds = {{.epoch = Epoch(kNow - 5), .dc = "1", .chunks = {chunk}}}};
  }
  static ScanReply Lost(std::uint16_t partition) {
    return {.gaps = {.lost = {PartitionId(partition)}}};
  }

  ClusterState state_;
  std::map<std::uint8_t, ScanReply> replies_;
  std::vector<AskPeer> silent_;  // asked, and not answered
};

TEST_F(WholeListTest, HasALineThatOnlyAFallbackTook) {
  List({{2, {}}, {3, {}}, {4, {}}, {5, WithLine()}});
  const auto list = Listed();
  ASSERT_TRUE(list);
  EXPECT_EQ(list->seconds.size(), 1u);
  EXPECT_FALSE(list->partial);
}

TEST_F(WholeListTest, NeedsNoSilentNodeWhenAllHomesOfTheOtherPartitionsAnswer) {
  List({{2, {}}, {3, {}}, {4, {}}});
  EXPECT_FALSE(Listed());  // it may come yet
  Pass(milliseconds(150));
  AnswerAll();
  const auto list = Listed();
  ASSERT_TRUE(list);
  EXPECT_FALSE(list->partial);
}

// The two could have acknowledged a commit between them.
TEST_F(WholeListTest, IsPartialWhenTwoNodesDoNotAnswer) {
  List({{2, {}}, {3, {}}});
  Pass(milliseconds(150));
  AnswerAll();
  EXPECT_FALSE(Listed());
  while (!silent_.empty()) {  // those who are asked in their place may be silent too
    for (const AskPeer& asked : std::exchange(silent_, {})) ReplyWith(asked, Unavailable("away"));
    AnswerAll();
  }
  const auto list = Listed();
  ASSERT_TRUE(list);
  EXPECT_TRUE(list->partial);
}

TEST_F(WholeListTest, NeedsAnotherHomeInThePlaceOfOneThatHasLostLines) {
  // Partition 1 has the homes 2, 3, and 4.
  List({{2, Lost(1)}, {3, {}}, {4, {}}, {5, {}}});
  const auto list = Listed();
  ASSERT_TRUE(list);
  EXPECT_FALSE(list->partial);
}

TEST_F(WholeListTest, IsPartialWhenTwoHomesHaveLostLines) {
  List({{2, Lost(1)}, {3, Lost(1)}, {4, {}}, {5, {}}});
  const auto list = Listed();
  ASSERT_TRUE(list);
  EXPECT_TRUE(list->partial);
}

TEST_F(WholeListTest, AsksHomesAgainForWhatWasGivenAwayAfterTheyHadAnswered) {
  ScanReply given;
  given.gaps.given_away = {{PartitionId(1), Duration(0)}};  // by node 5, who is no home of it
  List({{2, {}}, {3, {}}, {4, Lost(1)}});
  replies_[3] = WithLine();
  for (const AskPeer& asked : std::exchange(silent_, {})) Reply(asked, given);
  replies_[5] = given;
  AnswerAll();
  const auto list = Listed();
  ASSERT_TRUE(list);
  EXPECT_EQ(list->seconds.size(), 1u);
  EXPECT_FALSE(list->partial);
}

TEST_F(WholeListTest, IsPartialIfAHomeThatIsAskedAgainCannotTell) {
  ScanReply given;
  given.gaps.given_away = {{PartitionId(1), Duration(0)}};
  List({{2, {}}, {3, {}}, {4, Lost(1)}});
  replies_[3] = Lost(1);
  for (const AskPeer& asked : std::exchange(silent_, {})) Reply(asked, given);
  replies_[5] = given;
  AnswerAll();
  const auto list = Listed();
  ASSERT_TRUE(list);
  EXPECT_TRUE(list->partial);
}

TEST_F(WholeListTest, CountsANodeThatDoesNotKnowYetWhatItHoldsForOthersAsSilent) {
  ScanReply fresh;
  fresh.gaps.hints_unknown = true;
  List({{2, {}}, {3, {}}, {4, {}}, {5, fresh}});
  auto list = Listed();
  ASSERT_TRUE(list);
  EXPECT_FALSE(list->partial);  // every home of the other partitions was asked
  List({{2, {}}, {3, {}}, {4, fresh}, {5, fresh}});
  list = Listed();
  ASSERT_TRUE(list);
  EXPECT_TRUE(list->partial);
}

TEST_F(WholeListTest, ReadsAPartialPageAgainForACallerThatHandlesLosses) {
  ScanReply fresh;
  fresh.gaps.hints_unknown = true;
  replies_ = {{2, {}}, {3, {}}, {4, fresh}, {5, fresh}};
  Step(ListSecondsInput{.request = RequestId(1),
                        .bucket = "events",
                        .range = {Epoch(kNow - 10), Epoch(kNow)},
                        .filter = {},
                        .handles_partial = true});
  AnswerAll();
  EXPECT_FALSE(Listed());
  replies_[4] = replies_[5] = {};
  Pass(milliseconds(20));
  AnswerAll();
  const auto list = Listed();
  ASSERT_TRUE(list);
  EXPECT_FALSE(list->partial);
}

TEST_F(WholeListTest, AScanThatBeganBeforeTheFirstLookSaysThatItMayLackForeignLines) {
  Start({.state = Share(ClusterState(state_)), .acceptor = {}, .lives = {54, 55}});
  Pass(milliseconds(2));
  const std::vector<ListHeld> looks = Take<ListHeld>();
  Step(PeerRequest{.request = RequestId(7),
                   .sender = SenderOf(2),
                   .message = ReplicaScan{.bucket = "events",
                                          .partitions = {PartitionId(0)},
                                          .range = {Epoch(kNow - 10), Epoch(kNow)},
                                          .dc = {},
                                          .max_chunks = 10}});
  const std::vector<ScanSeconds> scans = Take<ScanSeconds>();
  ASSERT_EQ(looks.size(), 1u);
  ASSERT_EQ(scans.size(), 1u);
  Step(HeldDone{
      .operation = looks[0].operation, .status = OkStatus(), .partitions = {PartitionId(1)}});
  Step(ScanDone{.operation = scans[0].operation, .status = OkStatus()});
  const auto replies = Take<AnswerPeer>();
  ASSERT_EQ(replies.size(), 1u);
  EXPECT_TRUE(std::get<ScanReply>(replies[0].reply.value).gaps.hints_unknown);
}

// The removed member and one home could have acknowledged a commit between them.
TEST_F(WholeListTest, AsksEveryHomeAfterAMemberWasRemoved) {
  EXPECT_EQ(HomesAskedByList(), 2u);
  RemoveStandIn();
  EXPECT_EQ(HomesAskedByList(), 3u);
}

TEST_F(WholeListTest, IsPartialWhenAHomeHasLostLinesAfterAMemberWasRemoved) {
  RemoveStandIn();
  List({{2, Lost(1)}, {3, {}}, {4, {}}, {5, {}}});
  const auto list = Listed();
  ASSERT_TRUE(list);
  EXPECT_TRUE(list->partial);
}

TEST(RemovedMembersTest, CountOnlyForAWhileAndNotIfTheyHandedOff) {
  const auto with = [](MemberRole role, std::uint32_t weight) {
    ClusterState state;
    state.members.push_back({.weight = weight, .role = role});
    return state;
  };
  const Instant now(std::chrono::seconds(5));
  RemovedMembers removed;
  EXPECT_FALSE(removed.HandleNewState(with(MemberRole::kLeaving, 100), {}, now));
  EXPECT_FALSE(removed.HandleNewState(with(MemberRole::kJoining, 100), {}, now));
  EXPECT_TRUE(removed.HandleNewState(with(MemberRole::kLeaving, 0), {}, now));
  EXPECT_EQ(removed.RacksAt(now).size(), 1u);
  EXPECT_TRUE(removed.RacksAt(now + RemovedMembers::kRemembered).empty());
}

TEST(RemovedMembersTest, CountWithTheirRackOnlyIfTheirCommitsAreOnSeveralRacks) {
  using Racks = std::vector<std::string>;
  const Instant now(std::chrono::seconds(5));
  ClusterState after;
  after.racks.since = StateVersion(7);
  ClusterState before = after;
  before.members.push_back({.rack = "r0"});
  RemovedMembers removed;
  removed.HandleNewState(before, after, now);
  EXPECT_EQ(removed.RacksAt(now), Racks{"r0"});

  before.racks.waiting = {before.members.front().node};
  removed.HandleNewState(before, after, now);
  EXPECT_EQ(removed.RacksAt(now), (Racks{"r0", ""}));

  ClusterState relabelled;
  relabelled.racks.since = StateVersion(9);
  removed.HandleNewState(after, relabelled, now);
  EXPECT_EQ(removed.RacksAt(now), Racks(2));
}

// What the store of a ring of one has lost.
class LossesTest : public ThreeNodesFixture {
 protected:
  static LostHere Everything() { return {.bucket = "events", .ranges = {{.number = 1}}}; }
  static ClusterState StateOfOne() { return FirstState(NodeOf(9).value(), MemberOf(1), 3); }
};

TEST_F(LossesTest, AreGotBackFromAllOtherHomes) {
  const ClusterState state = State();
  Losses losses;
  EXPECT_TRUE(losses.Hear(1));
  EXPECT_FALSE(losses.Hear(1));
  EXPECT_EQ(losses.StillLost(Everything(), state, NodeOf(1)).size(), 8u);
  for (std::uint16_t p = 0; p < 8; ++p) losses.HandlePulled(PartitionId(p), NodeOf(2), 1);
  losses.HandlePulled(PartitionId(3), NodeOf(3), 0);  // begun before the loss was known
  EXPECT_EQ(losses.StillLost(Everything(), state, NodeOf(1)).size(), 8u);
  losses.HandlePulled(PartitionId(3), NodeOf(3), 1);
  EXPECT_EQ(losses.StillLost(Everything(), state, NodeOf(1)).size(), 7u);
  EXPECT_TRUE(losses.StillLost({}, state, NodeOf(1)).empty());
}

TEST_F(LossesTest, OfARingOfOneStay) {
  EXPECT_EQ(Losses().StillLost(Everything(), StateOfOne(), NodeOf(1)).size(), 8u);
}

TEST_F(LossesTest, MakeAListOfARingOfOnePartialAndAMissingChunkDataLoss) {
  Start({.state = Share(StateOfOne()), .acceptor = {}, .lives = {54, 55}});
  effects_.clear();
  Step(ListSecondsInput{.request = RequestId(1),
                        .bucket = "events",
                        .range = {Epoch(kNow - 10), Epoch(kNow)},
                        .filter = {}});
  for (const ScanSeconds& scan : Take<ScanSeconds>()) {
    Step(ScanDone{.operation = scan.operation, .status = OkStatus(), .lost = Everything()});
  }
  const auto answers = Take<Answer>();
  ASSERT_EQ(answers.size(), 1u);
  EXPECT_EQ(answers[0].status.code(), StatusCode::kUnavailable);
  EXPECT_THAT(std::string(Message(answers[0].status)), testing::HasSubstr("segment losses"));

  Step(GetChunksInput{.request = RequestId(2),
                      .bucket = "events",
                      .keys = {fmt::format("{}:1:c:WEB:app:chunk0", kNow)}});
  Step(CreditInput{.request = RequestId(2), .items = 1});
  for (const ReadChunk& read : Take<ReadChunk>()) {
    Step(ReadDone{
        .operation = read.operation, .status = NotFound("no chunk"), .lost = Everything()});
  }
  const auto items = Take<StreamItem>();
  ASSERT_EQ(items.size(), 1u);
  EXPECT_EQ(items[0].status.code(), StatusCode::kDataLoss);
}

}  // namespace
}  // namespace carillon
