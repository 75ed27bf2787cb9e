#include "tools/carillon/deletions_to_repeat.h"

#include <gtest/gtest.h>

#include "base/epoch_set.h"

namespace carillon {
namespace {

class DeletionsToRepeatTest : public testing::Test {
 protected:
  DeletionsToRepeatTest() {
    status_.set_dc("ams");
    status_.set_max_lag_seconds(60);
    clusters_.only_in_target = EpochsFrom(100, 200);
    clusters_.has_events = [](const EpochRange& /*range*/) { return true; };
  }
  static void Add(Deletions* all, std::uint64_t from, std::uint64_t to, std::uint64_t at,
                  const std::string& dc = "") {
    v1::Deletion* const deletion = all->Add();
    deletion->set_job(std::to_string(at));
    deletion->set_from(from);
    deletion->set_to(to);
    deletion->set_dc(dc);
    deletion->set_created_at(at);
    deletion->set_finished_at(at);
  }
  std::string Open(std::uint64_t current_at) {
    status_.set_current_at(current_at);
    EXPECT_EQ(UpdateDeletionsToRepeat(clusters_, &status_), OkStatus());
    std::string ranges;
    for (const v1::Deletion& one : status_.replication().deletions_to_repeat()) {
      ranges += fmt::format("[{},{})", one.from(), one.to());
    }
    return ranges;
  }

  v1::Copy status_;
  DeletionsOfClusters clusters_;
};

TEST_F(DeletionsToRepeatTest, OneThatWasFollowedBeforeItsSecondsExpiredIsNotNamed) {
  Add(&clusters_.source, 210, 220, 1000);
  Add(&clusters_.source, 0, 900, 1001, "lhr");
  EXPECT_EQ(Open(1010), "");
  clusters_.only_in_target = EpochsFrom(150, 250);
  EXPECT_EQ(Open(1060), "");
}

TEST_F(DeletionsToRepeatTest, OneWhoseSecondsExpiredDuringAnOutageStaysUntilAllOfItIsRepeated) {
  Add(&clusters_.target, 0, 250, 999);
  Add(&clusters_.source, 210, 900, 1000);
  EXPECT_EQ(Open(990), "");
  clusters_.only_in_target = EpochsFrom(150, 250);
  EXPECT_EQ(Open(1060), "[210,250)");
  clusters_.source.Clear();
  Add(&clusters_.target, 0, 230, 1070);
  Add(&clusters_.target, 0, 250, 1071, "lhr");
  EXPECT_EQ(Open(1080), "[210,250)");
  Add(&clusters_.target, 230, 250, 1090, "ams");
  EXPECT_EQ(Open(1100), "");
}

TEST_F(DeletionsToRepeatTest, ManyFitInAStatusAndEndWhenTheTargetsEventsExpire) {
  for (std::uint64_t i = 0; i < 1000; ++i) Add(&clusters_.source, 150, 151 + i / 20, 1000 + i);
  EXPECT_TRUE(Open(3000).ends_with("[150,200)"));
  EXPECT_LT(status_.ByteSizeLong(), 4000);
  clusters_.only_in_target = EpochsFrom(200, 300);
  EXPECT_EQ(Open(3100), "");
}

}  // namespace
}  // namespace carillon
