#include "ring/changes/staged_order.h"

#include <gtest/gtest.h>

#include "tests/unit/ring/ring_builder.h"

namespace carillon {
namespace {

TEST(StagedOrderTest, ReadsWhatItWrites) {
  const ClusterState state = RingOf(3);
  const std::string name = state.members[1].name;
  const std::vector<std::vector<std::string>> orders = {
      {"leave", name}, {"weight", name, "200"}, {"rack", name, "r9"}, {"split"}, {"rebalance"}};
  for (const auto& order : orders) {
    const auto change = ParseChange(state, order[0], {order.begin() + 1, order.end()});
    ASSERT_TRUE(change.ok()) << ToString(change.status());
    std::string text = order[0];
    for (std::size_t i = 1; i < order.size(); ++i) text += " " + order[i];
    EXPECT_EQ(Describe(state, *change), text);
  }
}

TEST(StagedOrderTest, SaysWhatIsNoOrder) {
  const ClusterState state = RingOf(3);
  const std::string name = state.members[1].name;
  const auto code = [&](const std::string& verb, const std::vector<std::string>& words) {
    return ParseChange(state, verb, words).status().code();
  };
  EXPECT_EQ(code("explode", {}), StatusCode::kInvalidArgument);
  EXPECT_EQ(code("leave", {}), StatusCode::kInvalidArgument);
  EXPECT_EQ(code("split", {name}), StatusCode::kInvalidArgument);
  EXPECT_EQ(code("weight", {name, "much"}), StatusCode::kInvalidArgument);
  EXPECT_EQ(code("weight", {name, "10001"}), StatusCode::kInvalidArgument);
  EXPECT_EQ(code("leave", {"nobody"}), StatusCode::kNotFound);
}

}  // namespace
}  // namespace carillon
