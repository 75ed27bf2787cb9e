#include "ring/changes/staging.h"
#include "server/node/node_view.h"
#include "server/node/seed_calls.h"
#include "tests/unit/server/node/three_nodes_fixture.h"

namespace carillon {
namespace {

using std::chrono::seconds;

class AddressTest : public ThreeNodesFixture {
 protected:
  void StartAt(const std::string& address) {
    node_ = std::make_unique<Node>(
        NodeOptions{.self = NodeOf(1), .boot = kBoot, .address = address},
        SavedRing{.state = Share(State()), .acceptor = {}, .lives = {54, 55}},
        std::vector<HeardSeal>(), time_);
    Step(StartInput{});
  }
  static SharedState Moved(std::uint8_t number, const std::string& address) {
    auto next = WithAddress(State(), NodeOf(number), address);
    EXPECT_TRUE(next.ok());
    next->change = NodeOf(77).value();
    return Share(*std::move(next));
  }
  // n2 says that it is at `address`.
  void HearAddress(const std::string& address, const BootId& boot = {}) {
    Member member = MemberOf(2);
    member.address = address;
    Step(PeerRequest{.request = RequestId(900),
                     .sender = SenderOf(2, boot),
                     .message = JoinCluster{.member = member}});
  }
  // Where n2 is asked for something.
  std::string WhereSecondIsAsked() {
    (void)Take<AskPeer>();
    Step(RepairInput{.request = RequestId(++asked_)});
    Pass(seconds(2));
    for (const AskPeer& asked : Take<AskPeer>()) {
      if (asked.to == NodeOf(2)) return asked.address;
    }
    return "nowhere";
  }
  std::uint64_t asked_ = 0;
};

TEST_F(AddressTest, ANodeAtItsOldAddressTellsNobody) {
  StartAt("h:1");
  Pass(seconds(3));
  EXPECT_TRUE(TakeAsked<JoinCluster>().empty());
}

TEST_F(AddressTest, ANodeAtANewAddressAsksOneMemberAfterTheOtherToTellTheRing) {
  StartAt("new:1");
  auto asked = TakeAsked<JoinCluster>();
  ASSERT_EQ(asked.size(), 1u);
  EXPECT_EQ(asked[0].to, NodeOf(2));
  EXPECT_EQ(std::get<JoinCluster>(asked[0].message).member.node, NodeOf(1));
  EXPECT_EQ(std::get<JoinCluster>(asked[0].message).member.address, "new:1");
  ReplyWith(asked[0], Unavailable("no answer"));
  Pass(seconds(1));
  asked = TakeAsked<JoinCluster>();
  ASSERT_EQ(asked.size(), 1u);
  EXPECT_EQ(asked[0].to, NodeOf(3));
}

TEST_F(AddressTest, ANodeLearnsFromTheAnswerThatTheRingKnowsItsNewAddress) {
  StartAt("new:1");
  const auto asked = TakeAsked<JoinCluster>();
  ASSERT_EQ(asked.size(), 1u);
  Reply(asked[0], StateReply{.state = Moved(1, "new:1")});
  EndSaves();
  EXPECT_EQ(node_->state().FindMember(NodeOf(1))->address, "new:1");
  Pass(seconds(3));
  EXPECT_TRUE(TakeAsked<JoinCluster>().empty());
}

TEST_F(AddressTest, AMemberIsAskedWhereItSaysThatItIsBeforeTheRingKnows) {
  Start();
  EXPECT_EQ(WhereSecondIsAsked(), "h:2");
  HearAddress("new:2");
  EXPECT_EQ(WhereSecondIsAsked(), "new:2");
}

TEST_F(AddressTest, WhatTheRingKnowsOfAnAddressCountsFromThenOn) {
  Start();
  HearAddress("new:2");
  HearAddress("newer:2");
  EXPECT_EQ(WhereSecondIsAsked(), "newer:2");
  HearState(Moved(2, "newer:2"), 3);
  EXPECT_EQ(node_->state().FindMember(NodeOf(2))->address, "newer:2");
  EXPECT_EQ(WhereSecondIsAsked(), "newer:2");
}

TEST_F(AddressTest, WhatTheRingLearnsLaterCountsMoreThanWhatWasHeard) {
  Start();
  HearAddress("heard:2");
  HearState(Moved(2, "newer:2"), 3);
  EXPECT_EQ(WhereSecondIsAsked(), "newer:2");
}

TEST_F(AddressTest, ANodeWhoseOldAddressIsDecidedLateTellsItsOwnAgain) {
  StartAt("h:1");
  EXPECT_TRUE(TakeAsked<JoinCluster>().empty());
  HearState(Moved(1, "old:1"), 3);
  Pass(seconds(1));
  const auto asked = TakeAsked<JoinCluster>();
  ASSERT_EQ(asked.size(), 1u);
  EXPECT_EQ(std::get<JoinCluster>(asked[0].message).member.address, "h:1");
}

TEST_F(AddressTest, AnAddressOfAnotherMemberIsNotBelieved) {
  Start();
  HearAddress("h:3");
  EXPECT_EQ(WhereSecondIsAsked(), "h:2");
}

TEST_F(AddressTest, MembersThatExchangedTheirAddressesAreAskedAtTheNewOnesOnceBothSaySo) {
  Start();
  HearAddress("h:3");
  Member third = MemberOf(3);
  third.address = "h:2";
  Step(PeerRequest{
      .request = RequestId(901), .sender = SenderOf(3), .message = JoinCluster{.member = third}});
  EXPECT_EQ(WhereSecondIsAsked(), "h:3");
}

TEST_F(AddressTest, ANodeAtTheAddressOfAnotherMemberAsksWhereThatOneIsNot) {
  StartAt("h:2");
  const auto asked = TakeAsked<JoinCluster>();
  ASSERT_EQ(asked.size(), 1u);
  EXPECT_EQ(asked[0].address, "h:3");
}

TEST_F(AddressTest, ANodeWhoseAddressIsTakenIsNotReadyAndSaysOnceWhatToDo) {
  StartAt("h:2");
  EXPECT_EQ(WhyNotServing(*node_), "");
  (void)Take<Alarm>();
  for (int i = 0; i < 3; ++i) {
    const auto asked = TakeAsked<JoinCluster>();
    ASSERT_EQ(asked.size(), 1u);
    Step(PeerReplied{
        .operation = asked[0].operation,
        .reply = {.status = AlreadyExists("the address h:2 is taken by n2"), .version = {}}});
    Pass(seconds(1));
  }
  EXPECT_EQ(
      WhyNotServing(*node_),
      "the ring does not know that this node is at h:2: the address h:2 is taken by n2; start "
      "that node at its new address, or give this node another address");
  EXPECT_EQ(Take<Alarm>().size(), 1u);
  HearState(Moved(1, "new:1"), 3);
  EXPECT_NE(WhyNotServing(*node_), "");
}

TEST_F(AddressTest, ANodeThatFailsToTellItsAddressTellsTheSeeds) {
  const std::vector<std::string> seeds = {"new:1", "new:2", "new:3"};
  StartAt("new:1");
  EXPECT_TRUE(SeedCallsOf(*node_, "new:1", seeds, time_.now).empty());
  const std::vector<AskPeer> asked = TakeAsked<JoinCluster>();
  ASSERT_EQ(asked.size(), 1U);
  ReplyWith(asked[0], Unavailable("no answer"));
  const std::vector<AskPeer> calls = SeedCallsOf(*node_, "new:1", seeds, time_.now);
  ASSERT_EQ(calls.size(), 2U);
  EXPECT_EQ(calls[0].address, "new:2");
  EXPECT_EQ(calls[1].address, "new:3");
  EXPECT_EQ(std::get<JoinCluster>(calls[0].message).member.address, "new:1");
  HearState(Moved(1, "new:1"));
  EXPECT_TRUE(SeedCallsOf(*node_, "new:1", seeds, time_.now).empty());
}

TEST_F(AddressTest, ANodeThatReachesNobodyAsksTheSeedsForTheStateAndNotToJoin) {
  StartAt("h:1");
  Pass(seconds(60));
  const std::vector<AskPeer> calls = SeedCallsOf(*node_, "h:1", {"new:2"}, time_.now);
  ASSERT_EQ(calls.size(), 1U);
  EXPECT_TRUE(
      std::holds_alternative<FetchStateRequest>(std::get<RegisterMessage>(calls[0].message)));
}

TEST_F(AddressTest, ARefusalThatComesAfterTheRingKnowsTheAddressDoesNotStopTheNode) {
  StartAt("new:1");
  const std::vector<AskPeer> asked = TakeAsked<JoinCluster>();
  ASSERT_EQ(asked.size(), 1U);
  HearState(Moved(1, "new:1"), 3);
  ReplyWith(asked[0], AlreadyExists("n1 is at new:1 already"));
  EXPECT_EQ(WhyNotServing(*node_), "");
}

TEST_F(AddressTest, AMemberThatHasMovedAndIsBehindGetsTheStateAtItsNewAddress) {
  Start();
  const PeerSender behind = SenderOf(2);
  HearState(Moved(3, "new:3"), 3);
  (void)Take<AskPeer>();
  Member member = MemberOf(2);
  member.address = "new:2";
  Step(PeerRequest{
      .request = RequestId(901), .sender = behind, .message = JoinCluster{.member = member}});
  const std::vector<AskPeer> asked = TakeAsked<RegisterMessage>();
  ASSERT_FALSE(asked.empty());
  EXPECT_EQ(asked[0].address, "new:2");
  EXPECT_TRUE(std::holds_alternative<StateNotice>(std::get<RegisterMessage>(asked[0].message)));
}

TEST_F(AddressTest, WhoIsKnownToBeACopyIsNotFollowedToItsAddress) {
  Start();
  Step(GossipReceived{.message = {.kind = GossipKind::kGossip,
                                  .from = NodeOf(2),
                                  .to = NodeOf(1),
                                  .boot = {.counter = 7, .id = 70},
                                  .state = {},
                                  .target = {},
                                  .rumors = {}}});
  HearAddress("new:2", {.counter = 7, .id = 71});
  EXPECT_EQ(WhereSecondIsAsked(), "h:2");
}

}  // namespace
}  // namespace carillon
