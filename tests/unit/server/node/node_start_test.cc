// What a start of a node comes to, by what its data directories hold.
#include "server/node/node_start.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "ring/changes/staging.h"
#include "tests/unit/ring/ring_builder.h"

namespace carillon {
namespace {

using testing::HasSubstr;

const NodeIdentity kNamed{.cluster = TestUuid(1), .node = TestUuid(20)};
const NodeIdentity kDraft{.cluster = {}, .node = TestUuid(20)};

class NodeStartTest : public testing::Test {
 protected:
  static NodeStartOptions Options(const std::string& join) {
    return {.self = TestMember(50),
            .new_cluster = TestUuid(9),
            .partition_bits = kMinPartitionBits,
            .may_ask = !join.empty()};
  }
  // Looks, and looks again where the directories are claimed.
  StartStep Begin(const std::vector<DirectoryFacts>& directories, const std::string& join = "") {
    return Begin(directories, Options(join));
  }
  StartStep Begin(const std::vector<DirectoryFacts>& directories, NodeStartOptions options) {
    start_.emplace(std::move(options));
    StartStep step = start_->Begin();
    while (std::holds_alternative<InspectDirectories>(step)) step = start_->HandleLook(directories);
    return step;
  }
  StartStep Written() { return start_->HandleWritten(OkStatus()); }
  StartStep Answer(ClusterState state) { return start_->HandleAnswer(Share(std::move(state))); }

  template <typename T>
  static T As(const StartStep& step) {
    const T* one = std::get_if<T>(&step);
    EXPECT_NE(one, nullptr) << "step " << step.index() << " " << WhyNot(step);
    return one == nullptr ? T{} : *one;
  }
  static std::string WhyNot(const StartStep& step) {
    const auto* refusal = std::get_if<RefuseToStart>(&step);
    return refusal == nullptr ? "" : ToString(refusal->why);
  }

  std::optional<NodeStart> start_;
};

TEST_F(NodeStartTest, FoundsARingWhereAllIsNewAndNobodyWasNamed) {
  const auto save = As<SaveFirstState>(Begin({{.path = "/a"}, {.path = "/b"}}));
  ASSERT_TRUE(save.state);
  EXPECT_EQ(save.state->cluster, TestUuid(9));
  EXPECT_EQ(save.state->members.at(0).node, TestNode(50));
  const auto write = As<WriteIdentity>(Written());
  EXPECT_EQ(write.identity, (NodeIdentity{.cluster = TestUuid(9), .node = TestUuid(50)}));
  EXPECT_THAT(As<OpenNode>(Written()).note, HasSubstr("created a new cluster"));
}

TEST_F(NodeStartTest, GoesOnWithAFoundingThatWasStopped) {
  const SharedState founded = Share(FirstState(TestUuid(9), TestMember(50), kMinPartitionBits));
  const auto write = As<WriteIdentity>(Begin({{.path = "/a", .state = founded}}));
  EXPECT_EQ(write.identity, (NodeIdentity{.cluster = TestUuid(9), .node = TestUuid(50)}));
  EXPECT_EQ(As<OpenNode>(Written()).state.hash, founded.hash);
  EXPECT_THAT(WhyNot(Begin({{.path = "/a", .state = founded}}, "h10:1")),
              HasSubstr("empty the directory"));
}

TEST_F(NodeStartTest, HasAnIdentityBeforeItAsksAndTheStateBeforeItsIdentityIsWhole) {
  const auto draft = As<WriteIdentity>(Begin({{.path = "/a"}}, "h10:1"));
  EXPECT_EQ(draft.identity, (NodeIdentity{.cluster = {}, .node = TestUuid(50)}));
  const auto question = As<RequestJoin>(Written());
  EXPECT_EQ(question.self.node, TestNode(50));
  const ClusterState joined = *WithJoining(RingOf(2), TestMember(50));
  EXPECT_EQ(*As<SaveFirstState>(Answer(joined)).state, joined);
  EXPECT_EQ(As<WriteIdentity>(Written()).identity,
            (NodeIdentity{.cluster = TestUuid(1), .node = TestUuid(50)}));
  EXPECT_EQ(As<OpenNode>(Written()).identity.node, TestUuid(50));
}

TEST_F(NodeStartTest, AsksAgainUnderTheSameIdAfterItWasStopped) {
  const std::vector<DirectoryFacts> drafted = {{.path = "/a", .identity = kDraft}};
  EXPECT_EQ(As<RequestJoin>(Begin(drafted, "h10:1")).self.node, TestNode(20));
  EXPECT_THAT(WhyNot(Begin(drafted)), HasSubstr("--join"));
}

TEST_F(NodeStartTest, AsksAgainThoughItHadAnAnswerAndOnlyTheSameRing) {
  const ClusterState joined = *WithJoining(RingOf(2), TestMember(25));
  const NodeIdentity draft{.cluster = {}, .node = TestUuid(25)};
  const std::vector<DirectoryFacts> saved = {
      {.path = "/a", .identity = draft, .state = Share(joined)}};
  EXPECT_EQ(As<WriteIdentity>(Begin(saved)).identity.cluster, TestUuid(1));
  As<RequestJoin>(Begin(saved, "h10:1"));
  As<SaveFirstState>(Answer(NextVersionOf(joined, "newer")));
  As<RequestJoin>(Begin(saved, "h10:1"));
  ClusterState other = joined;
  other.cluster = TestUuid(8);
  EXPECT_THAT(WhyNot(Answer(other)), HasSubstr("empty the data directories"));
}

TEST_F(NodeStartTest, AsksAgainWhileNobodyAnswersAndNotForEver) {
  StartStep step = Begin({{.path = "/a", .identity = kDraft}}, "h10:1");
  for (int i = 1; i < NodeStart::kMaxAsks; ++i) {
    step = start_->HandleAnswer(Unavailable("nobody"));
    EXPECT_EQ(As<RequestJoin>(step).after, NodeStart::kAskAgain);
  }
  EXPECT_THAT(WhyNot(start_->HandleAnswer(Unavailable("nobody"))), HasSubstr("nobody"));
}

TEST_F(NodeStartTest, TakesNoForAnAnswer) {
  Begin({{.path = "/a", .identity = kDraft}}, "h10:1");
  EXPECT_THAT(WhyNot(start_->HandleAnswer(AlreadyExists("the name is taken"))),
              HasSubstr("the name is taken"));
}

TEST_F(NodeStartTest, OpensWhatIsWholeWhateverItIsTold) {
  const SharedState ring = Share(RingOf(3));
  const std::vector<DirectoryFacts> whole = {{.path = "/new"},
                                             {.path = "/a", .identity = kNamed, .state = ring}};
  for (const char* join : {"", "h10:1"}) {
    const auto open = As<OpenNode>(Begin(whole, join));
    EXPECT_EQ(open.identity, kNamed);
    EXPECT_EQ(open.directory, 1u);
  }
}

TEST_F(NodeStartTest, TakesTheNewestStateOfSeveral) {
  const ClusterState older = RingOf(2);
  const SharedState newer = Share(NextVersionOf(older, "newer"));
  const auto open = As<OpenNode>(Begin({{.path = "/a", .identity = kNamed, .state = Share(older)},
                                        {.path = "/b", .identity = kNamed, .state = newer}}));
  EXPECT_EQ(open.directory, 1u);
}

TEST_F(NodeStartTest, RefusesWhenTheDiskWithTheStateIsLost) {
  const std::vector<DirectoryFacts> lost = {{.path = "/empty"}, {.path = "/b", .identity = kNamed}};
  for (const char* join : {"", "h10:1"}) {
    EXPECT_THAT(WhyNot(Begin(lost, join)), HasSubstr("carillon ring readmit NAME"));
  }
}

TEST_F(NodeStartTest, GetsItsStateBackFromTheRingWhileItKnowsItsVotes) {
  const std::vector<DirectoryFacts> deleted = {
      {.path = "/a", .identity = kNamed, .has_boots = true, .voted = StateVersion(2)}};
  EXPECT_THAT(WhyNot(Begin(deleted)), HasSubstr("Restore these files"));
  EXPECT_EQ(As<RequestJoin>(Begin(deleted, "h10:1")).self.node, TestNode(20));
  EXPECT_TRUE(As<SaveFirstState>(Answer(RingOf(3))).state);
  EXPECT_EQ(As<OpenNode>(Written()).identity, kNamed);
}

TEST_F(NodeStartTest, WaitsForAStateAsNewAsItsVotes) {
  Begin({{.path = "/a", .identity = kNamed, .has_boots = true, .voted = StateVersion(3)}}, "h10:1");
  As<RequestJoin>(Answer(RingOf(3)));
  As<SaveFirstState>(Answer(NextVersionOf(RingOf(3), "newer")));
}

TEST_F(NodeStartTest, RefusesAVoterThatHasForgottenItsVotes) {
  Begin({{.path = "/a", .identity = kNamed}}, "h10:1");
  EXPECT_THAT(WhyNot(Answer(RingOf(3))), HasSubstr("acceptor"));
}

// As 3b61c2c leaves it when it is killed in its first start.
TEST_F(NodeStartTest, AJoiningMemberWithoutAStateGetsItFromTheRing) {
  const NodeIdentity joining{.cluster = TestUuid(1), .node = TestUuid(50)};
  Begin({{.path = "/a", .identity = joining}}, "h10:1");
  As<SaveFirstState>(Answer(*WithJoining(RingOf(3), TestMember(50))));
  As<OpenNode>(Written());
}

TEST_F(NodeStartTest, DoesNotJoinAnotherRingWithItsData) {
  Begin({{.path = "/a", .identity = {{.cluster = TestUuid(7), .node = TestUuid(20)}}}}, "h10:1");
  EXPECT_THAT(WhyNot(Answer(RingOf(3))), HasSubstr("belongs to cluster"));
}

TEST_F(NodeStartTest, RefusesWhatIsNoDataDirectoryAndWhatCannotBeRead) {
  EXPECT_THAT(WhyNot(Begin({{.path = "/a"}, {.path = "/home", .leftover = "letter.txt"}})),
              HasSubstr("/home holds 'letter.txt'"));
  const DirectoryFacts bad{.path = "/b", .status = Unavailable("no descriptors")};
  EXPECT_THAT(WhyNot(Begin({{.path = "/a"}, bad})), HasSubstr("no descriptors"));
  EXPECT_THAT(WhyNot(Begin({{.path = "/a", .identity = kNamed}, bad}, "h10:1")),
              HasSubstr("no descriptors"));
  const SharedState ring = Share(RingOf(3));
  As<OpenNode>(Begin({{.path = "/a", .identity = kNamed, .state = ring}, bad}));  // the store's
}

TEST_F(NodeStartTest, RefusesDirectoriesOfTwoNodes) {
  const NodeIdentity other{.cluster = TestUuid(1), .node = TestUuid(30)};
  EXPECT_THAT(
      WhyNot(Begin({{.path = "/a", .identity = kNamed}, {.path = "/b", .identity = other}})),
      HasSubstr("/b belongs to node"));
}

TEST_F(NodeStartTest, FoundsARingOverDataOnlyWhenToldTo) {
  NodeStartOptions options = Options("");
  options.told_to_found = true;
  const auto save = As<SaveFirstState>(Begin({{.path = "/a", .identity = kNamed}}, options));
  EXPECT_EQ(save.state->cluster, TestUuid(1));
  EXPECT_EQ(save.state->generation, 1u);  // so that no other state of that ring is taken
  EXPECT_EQ(As<OpenNode>(Written()).identity, kNamed);
  const SharedState ring = Share(RingOf(3));
  EXPECT_THAT(WhyNot(Begin({{.path = "/a", .identity = kNamed, .state = ring}}, options)),
              HasSubstr("is not empty"));
}

TEST_F(NodeStartTest, EndsWhenItsDiskFails) {
  Begin({{.path = "/a"}});
  EXPECT_THAT(WhyNot(start_->HandleWritten(Unavailable("EIO"))), HasSubstr("EIO"));
}

}  // namespace
}  // namespace carillon
