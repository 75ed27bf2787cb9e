#include "collector/edge/agent_relay.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace carillon {
namespace {

class AgentRelayTest : public testing::Test {
 protected:
  bool Hear(std::string_view name, std::string_view more = "") {
    return relay_.Hear("shop", fmt::format(R"({{"name":"{}","uptime_seconds":1{}}})", name, more))
        .ok();
  }
  std::vector<std::string> Forward(bool succeeds = true) {
    std::vector<std::string> sent;
    relay_.Forward([&](const std::vector<std::string>& reports) {
      sent = reports;
      return succeeds;
    });
    return sent;
  }

  ClusterClock clock_{UnsettledTime::kIgnore};
  AgentRelay relay_{&clock_};
};

TEST_F(AgentRelayTest, PassesOnAReportUnderItsTenantUntilANodeHasIt) {
  ASSERT_TRUE(Hear("web1:80", R"(,"forgotten":true,"problems":[{"kind":"disk","text":"x"}])"));
  EXPECT_THAT(Forward(false),
              testing::ElementsAre(
                  R"({"name":"shop/web1:80","relayed":true,"problems":[],"uptime_seconds":1})"));
  EXPECT_EQ(Forward().size(), 1U);
  EXPECT_TRUE(Forward().empty());
}

TEST_F(AgentRelayTest, RefusesMalformedReports) {
  EXPECT_FALSE(relay_.Hear("shop", "[]").ok());
  EXPECT_FALSE(Hear("two words"));
  EXPECT_FALSE(Hear("web1", std::string(AgentRelay::kMaxReportBytes, ' ')));
  EXPECT_FALSE(Hear("web1", R"(,"deep":[[[[[[[[[[1]]]]]]]]]])"));
  EXPECT_TRUE(Forward().empty());
}

TEST_F(AgentRelayTest, LimitsTheWaitingReportsAndEachBatch) {
  const std::string padding = fmt::format(R"(,"more":"{:1500}")", "");
  for (std::size_t i = 0; i <= AgentRelay::kMaxWaiting; ++i) {
    ASSERT_TRUE(Hear(std::to_string(i), padding));
  }
  const std::size_t first = Forward().size();
  EXPECT_LT(first, AgentRelay::kMaxWaiting);
  EXPECT_EQ(first + Forward().size(), AgentRelay::kMaxWaiting);
}

TEST_F(AgentRelayTest, ReportsNoTimeThatItDoesNotKnow) {
  EXPECT_FALSE(AgentRelay::TimeOfResponse(*relay_.Hear("shop", "")));
  EXPECT_FALSE(AgentRelay::TimeOfResponse("<html>maintenance</html>"));
  EXPECT_TRUE(AgentRelay::TimeOfResponse(R"({"time_ms":5,"time_is_settled":true})")->is_settled);
}

}  // namespace
}  // namespace carillon
