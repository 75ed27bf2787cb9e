#include "feed/services/replication/deletions_to_repeat.h"

#include <gtest/gtest.h>

#include "base/model/epoch_set.h"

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
  static v1::Deletion* Add(Deletions* all, std::uint64_t from, std::uint64_t to, std::uint64_t at,
                           const std::string& dc = "",
                           const std::vector<std::uint32_t>& filters = {}) {
    v1::Deletion* const deletion = all->Add();
    deletion->set_job(std::to_string(at));
    deletion->set_from(from);
    deletion->set_to(to);
    deletion->set_dc(dc);
    deletion->set_created_at(at);
    deletion->set_finished_at(at);
    deletion->mutable_filter_hashes()->Add(filters.begin(), filters.end());
    return deletion;
  }
  std::string Open(std::uint64_t applied_until) {
    clusters_.applied_until = applied_until;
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

TEST_F(DeletionsToRepeatTest, OneThatWasNotAppliedBeforeItsSecondsExpiredIsNamed) {
  Add(&clusters_.source, 210, 220, 1000);
  status_.set_current_at(1400);  // the new seconds are copied
  EXPECT_EQ(Open(999), "");
  clusters_.only_in_target = EpochsFrom(150, 250);
  EXPECT_EQ(Open(1460), "[210,220)");
}

TEST_F(DeletionsToRepeatTest, ANewProcessDoesNotExamineThemAgain) {
  Add(&clusters_.source, 210, 220, 1000);
  EXPECT_EQ(Open(1010), "");
  clusters_.only_in_target = EpochsFrom(150, 250);
  for (int check = 0; check < 2; ++check) EXPECT_EQ(Open(0), "");
}

TEST_F(DeletionsToRepeatTest, OneThatReachesTheSourceLateIsNamedAndPassedOn) {
  clusters_.upstream.emplace().set_deletions_examined_to(990);
  EXPECT_EQ(Open(2000), "");
  Add(clusters_.upstream->mutable_upstream_deletions(), 0, 150, 1000);
  clusters_.upstream->set_deletions_examined_to(2050);
  EXPECT_EQ(Open(2060), "[100,150)");
  ASSERT_EQ(status_.replication().upstream_deletions_size(), 1);
  EXPECT_EQ(status_.replication().upstream_deletions(0).from(), 0U);
}

TEST_F(DeletionsToRepeatTest, TheOldestOfManyArePassedOnAsOne) {
  for (std::uint64_t i = 0; i < 30; ++i) Add(&clusters_.source, 300 + i, 400 + i, 1000 + i);
  EXPECT_EQ(Open(2000), "");
  ASSERT_EQ(status_.replication().upstream_deletions_size(), 21);
  const v1::Deletion& rest = status_.replication().upstream_deletions(20);
  EXPECT_EQ(std::tuple(rest.job(), rest.from(), rest.to(), rest.finished_at()),
            std::tuple("", 300U, 409U, 1009U));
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

TEST_F(DeletionsToRepeatTest, OnlyAnEqualOrWiderOneThatHasSucceededRepeatsIt) {
  Add(&clusters_.source, 100, 200, 1000, "", {3, 7});
  Add(&clusters_.target, 0, 900, 1001, "", {3, 8});
  Add(&clusters_.target, 0, 900, 1002, "", {3, 7, 9});
  Add(&clusters_.target, 0, 900, 1003, "", {3, 7})->set_failed(true);
  Add(&clusters_.target, 0, 900, 1004, "", {3, 7})->set_finished_at(0);
  Add(&clusters_.target, 150, 900, 1005, "", {7});
  EXPECT_EQ(Open(1010), "[100,200)");
  Add(&clusters_.target, 0, 150, 1011, "", {3, 7});
  EXPECT_EQ(Open(1020), "");
}

TEST_F(DeletionsToRepeatTest, ADismissalEndsOnlyTheEarlierOnes) {
  Add(&clusters_.source, 100, 110, 1000);
  Add(&clusters_.source, 120, 130, 1001);
  EXPECT_EQ(Open(1002), "[100,110)[120,130)");
  status_.mutable_replication()->set_deletions_dismissed_to(1000);
  EXPECT_EQ(Open(1003), "[120,130)");
}

TEST_F(DeletionsToRepeatTest, ManyFitInAStatusAndEndWhenTheTargetsEventsExpire) {
  for (std::uint32_t i = 0; i < 1000; ++i) {
    Add(&clusters_.source, 150, 151 + i / 20, 1000 + i, "", {1, 2, 3, 4 + i});
  }
  EXPECT_TRUE(Open(3000).ends_with("[150,200)"));
  EXPECT_LT(status_.ByteSizeLong(), 4000);
  // No single repeat ends the entry that stands for many.
  for (std::uint32_t i : {39, 40, 999}) Add(&clusters_.target, 0, 900, 3001, "", {4 + i});
  EXPECT_TRUE(Open(3010).ends_with("[150,200)"));
  clusters_.only_in_target = EpochsFrom(200, 300);
  EXPECT_EQ(Open(3100), "");
}

}  // namespace
}  // namespace carillon
