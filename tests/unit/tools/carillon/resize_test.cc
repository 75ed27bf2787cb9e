#include "tools/carillon/ring/resize.h"

#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "ring/changes/staged_order.h"
#include "tests/unit/tools/carillon/ring_samples.h"

namespace carillon {
namespace {

using testing::StartsWith;

// n1 to n3, and the joining nodes n10 and n4.
ClusterState StateWithJoiningNodes() {
  ClusterState state = SampleState();
  state.members.push_back({.node = SampleNode(4), .name = "n10", .role = MemberRole::kJoining});
  state.members.push_back({.node = SampleNode(5), .name = "n4", .role = MemberRole::kJoining});
  return state;
}

std::string ResizeText(const ClusterView& view, std::size_t nodes) {
  const auto changes = ChangesToResize(view, nodes);
  if (!changes.ok()) return std::string(Message(changes.status()));
  std::vector<std::string> texts;
  for (const StagedChange& change : *changes) texts.push_back(Describe(*view.state, change));
  return fmt::format("{}", fmt::join(texts, ", "));
}

TEST(ResizeTest, TheFirstNamesJoinAndTheLastLeave) {
  const ClusterView view = ViewOfState(StateWithJoiningNodes());
  EXPECT_EQ(ResizeText(view, 1), "leave n3, leave n2");
  EXPECT_EQ(ResizeText(view, 3), "");
  EXPECT_EQ(ResizeText(view, 4), "join n4");
  EXPECT_EQ(ResizeText(view, 5), "join n4, join n10");
}

TEST(ResizeTest, WaitsForNodesThatAreMissingOrDead) {
  ClusterView view = ViewOfState(StateWithJoiningNodes());
  EXPECT_EQ(ChangesToResize(view, 6).status().code(), StatusCode::kUnavailable);
  view.health.back().health = Health::kDead;
  EXPECT_EQ(ResizeText(view, 5), "waiting for 1 more node to start with --join");
}

TEST(ResizeTest, DoesNotCountALeavingMember) {
  ClusterState state = SampleState();
  state.members.back().role = MemberRole::kLeaving;
  EXPECT_EQ(ResizeText(ViewOfState(state), 2), "");
}

TEST(ResizeTest, AcceptsOnlyItsOwnStagedChanges) {
  ClusterState state = StateWithJoiningNodes();
  state.staged = {{.kind = StagedChange::Kind::kJoin, .node = SampleNode(4)}};
  EXPECT_EQ(ResizeText(ViewOfState(state), 5), "join n4, join n10");
  EXPECT_EQ(ResizeText(ViewOfState(state), 3), "");
  EXPECT_THAT(ResizeText(ViewOfState(state), 4), StartsWith("'join n10' is staged"));
  EXPECT_THAT(ResizeText(ViewOfState(state), 2), StartsWith("'join n10' is staged"));
}

}  // namespace
}  // namespace carillon
