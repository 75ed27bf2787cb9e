#include "tools/carillon/ring/upgrade_report.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/tools/carillon/ring_samples.h"

namespace carillon {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

constexpr RingLevel kLater = kNewestLevel + 1;

ClusterView ViewOfLevels(RingLevel of_state, std::vector<RingLevel> of_nodes) {
  ClusterState state = SampleState();
  state.level = of_state;
  ClusterView view = ViewOfState(state);
  for (std::size_t i = 0; i < of_nodes.size(); ++i) view.health[i].level = of_nodes[i];
  return view;
}

TEST(UpgradeReportTest, SaysWhoIsMissing) {
  const ClusterView view = ViewOfLevels(kNewestLevel, {kLater, kNewestLevel, kLater});
  const std::string text = UpgradeText(view);
  EXPECT_THAT(text, HasSubstr("n2      0.11     alive\n"));
  EXPECT_THAT(text, HasSubstr("works as version 0.11: every node can be downgraded to it\n"));
  EXPECT_THAT(text, HasSubstr("missing: n2 runs version 0.11\n"));
  EXPECT_THAT(text, Not(HasSubstr("--finish")));
  EXPECT_THAT(UpgradeJson(view), HasSubstr(R"("missing":["n2 runs version 0.11"])"));
  EXPECT_THAT(UpgradeHint(view), HasSubstr("2 of 3 members"));
}

TEST(UpgradeReportTest, SaysThatTheUpgradeIsFinished) {
  const ClusterView view = ViewOfLevels(kNewestLevel, {kNewestLevel, kNewestLevel, kNewestLevel});
  EXPECT_THAT(UpgradeText(view), HasSubstr("works as version 0.11: the upgrade is finished"));
  EXPECT_THAT(UpgradeJson(view), HasSubstr(R"("finished":true)"));
  EXPECT_THAT(UpgradeHint(view), IsEmpty());
}

TEST(UpgradeReportTest, AMigrationAsksNothingOfTheAdmin) {
  const ClusterView view = ViewOfLevels(3, {kNewestLevel, kLevelUnknown, kNewestLevel});
  EXPECT_THAT(UpgradeHint(view), HasSubstr("state is of version 0.3: the nodes serve nothing"));
  EXPECT_THAT(UpgradeText(view), testing::EndsWith("\n\n" + UpgradeHint(view)));
  EXPECT_THAT(UpgradeJson(view), HasSubstr(R"("finished":false)"));
}

TEST(UpgradeReportTest, NodesOfALaterReleaseHaveAnUpgradeToFinish) {
  ClusterView view = ViewOfLevels(kNewestLevel, {kLater, kLater, kLater});
  EXPECT_THAT(UpgradeText(view), HasSubstr("next: carillon ring upgrade --finish"));
  EXPECT_THAT(UpgradeJson(view), HasSubstr(R"("finished":false)"));
  EXPECT_THAT(UpgradeHint(view), HasSubstr("3 of 3 members"));
  view = ViewOfLevels(kLater, {kLater, kLater, kLater});
  EXPECT_THAT(UpgradeText(view), HasSubstr("the upgrade is finished"));
}

}  // namespace
}  // namespace carillon
