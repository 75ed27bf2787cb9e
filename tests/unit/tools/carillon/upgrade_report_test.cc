#include "tools/carillon/ring/upgrade_report.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/tools/carillon/ring_samples.h"

namespace carillon {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

ClusterView ViewOfLevels(std::vector<RingLevel> levels) {
  ClusterView view = ViewOfState(SampleState());
  for (std::size_t i = 0; i < levels.size(); ++i) view.health[i].level = levels[i];
  return view;
}

TEST(UpgradeReportTest, SaysWhoIsMissing) {
  const ClusterView view = ViewOfLevels({kNewestLevel, kLevel1, kNewestLevel});
  const std::string text = UpgradeText(view);
  EXPECT_THAT(text, HasSubstr("n2      0.1      alive\n"));
  EXPECT_THAT(text, HasSubstr("works as version 0.1: every node can be downgraded to it\n"));
  EXPECT_THAT(text, HasSubstr("missing: n2 runs version 0.1\n"));
  EXPECT_THAT(text, Not(HasSubstr("--finish")));
  EXPECT_THAT(UpgradeJson(view), HasSubstr(R"("missing":["n2 runs version 0.1"])"));
  EXPECT_THAT(UpgradeHint(view), HasSubstr("2 of 3 members"));
}

TEST(UpgradeReportTest, SaysWhatIsNext) {
  ClusterView view = ViewOfLevels({kNewestLevel, kNewestLevel, kNewestLevel});
  EXPECT_THAT(UpgradeText(view), HasSubstr("next: carillon ring upgrade --finish"));
  ClusterState done = *view.state;
  done.level = kNewestLevel;
  view.state = std::make_shared<const ClusterState>(done);
  EXPECT_THAT(UpgradeText(view), HasSubstr("works as version 0.9: the upgrade is finished"));
  EXPECT_THAT(UpgradeJson(view), HasSubstr(R"("finished":true)"));
  EXPECT_THAT(UpgradeHint(view), IsEmpty());
}

TEST(UpgradeReportTest, NodesOfALaterReleaseHaveAnUpgradeToFinish) {
  constexpr RingLevel kLater = kNewestLevel + 1;
  ClusterView view = ViewOfLevels({kLater, kNewestLevel, kLater});
  const auto state = std::make_shared<ClusterState>(*view.state);
  state->level = kNewestLevel;
  view.state = state;
  EXPECT_THAT(UpgradeText(view), HasSubstr("missing: n2 runs version"));
  view.health[1].level = kLater;
  EXPECT_THAT(UpgradeText(view), HasSubstr("next: carillon ring upgrade --finish"));
  EXPECT_THAT(UpgradeJson(view), HasSubstr(R"("finished":false)"));
  EXPECT_THAT(UpgradeHint(view), HasSubstr("3 of 3 members"));
  state->level = kLater;
  EXPECT_THAT(UpgradeText(view), HasSubstr("the upgrade is finished"));
}

}  // namespace
}  // namespace carillon
