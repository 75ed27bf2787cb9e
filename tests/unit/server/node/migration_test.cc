#include "server/node/node_view.h"
#include "tests/unit/server/node/three_nodes_fixture.h"

namespace carillon {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;

class NodeMigrationTest : public ThreeNodesFixture {
 protected:
  NodeMigrationTest() {
    ClusterState state = State();
    state.level = kLevel7;
    stored_ = Share(std::move(state));
    Start({.state = stored_, .acceptor = {}, .lives = {54, 55}});
  }

  void HearFrom(std::uint8_t number, RingLevel level) {
    Step(GossipReceived{.message = {.kind = GossipKind::kGossip,
                                    .from = NodeOf(number),
                                    .to = NodeOf(1),
                                    .boot = {.counter = 1, .id = number},
                                    .level = level}});
  }
  bool Proposes() {
    Pass(std::chrono::milliseconds(200));
    return std::ranges::any_of(effects_, [](const Effect& effect) {
      if (std::holds_alternative<SaveRing>(effect)) return true;  // its own vote comes first
      const auto* ask = std::get_if<AskPeer>(&effect);
      const auto* sent = ask == nullptr ? nullptr : std::get_if<RegisterMessage>(&ask->message);
      return sent != nullptr && !std::holds_alternative<FetchStateRequest>(*sent);
    });
  }

  SharedState stored_;
};

TEST_F(NodeMigrationTest, RefusesClientsAdminsAndPeersAndTouchesNoData) {
  Step(ListHoursInput{.request = RequestId(100), .bucket = "events"});
  Step(CreateBucketInput{.request = RequestId(101), .name = "new"});
  const std::vector<Answer> answers = Take<Answer>();
  ASSERT_EQ(answers.size(), 2U);
  for (const Answer& answer : answers) EXPECT_EQ(answer.status.code(), StatusCode::kUnavailable);
  Step(PeerRequest{
      .request = RequestId(102),
      .sender = {.cluster = stored_->cluster, .node = NodeOf(2), .version = stored_->version},
      .message = SyncDigests{}});
  EXPECT_EQ(Take<AnswerPeer>().at(0).reply.status.code(), StatusCode::kUnavailable);
  Pass(std::chrono::minutes(1));
  EXPECT_THAT(Take<ListHeld>(), IsEmpty());
  EXPECT_THAT(Take<ListDigests>(), IsEmpty());
  EXPECT_THAT(WhyNotServing(*node_), HasSubstr("start n2, n3"));
}

TEST_F(NodeMigrationTest, ProposesNothingWhileAnOldNodeRuns) {
  HearFrom(2, kLevel10);
  HearFrom(3, kLevel8);
  EXPECT_FALSE(Proposes());
  EXPECT_THAT(WhyNotServing(*node_), HasSubstr("n3 runs 0.8"));
}

TEST_F(NodeMigrationTest, ProposesOnceItHasHeardTheOthers) {
  HearFrom(2, kLevel10);
  EXPECT_FALSE(Proposes());
  HearFrom(3, kLevel10);
  EXPECT_TRUE(Proposes());
}

}  // namespace
}  // namespace carillon
