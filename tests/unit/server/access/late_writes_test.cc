#include "server/access/late_writes.h"

#include <gtest/gtest.h>

#include "tests/unit/server/access/set_clock.h"

namespace carillon {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class LateWritesTest : public testing::Test {
 protected:
  struct Pace {
    int percent = 100;  // of real time, at which the writer's seconds advance
    int busy_percent = 100;
  };

  // Ten writes a second. True: the bucket was reported at any time.
  bool Write(int for_seconds, Pace pace) {
    bool was_reported = false;
    for (int i = 0; i < 10 * for_seconds; ++i) {
      clock_.passed += milliseconds(100);
      written_ = std::min(written_ + milliseconds(pace.percent), clock_.WallNow() - seconds(1));
      Add("events", written_, milliseconds(pace.busy_percent));
      if (has_backfill_) Add("events", written_ - seconds(5000), milliseconds(100));
      was_reported = was_reported || IsReported();
    }
    return was_reported;
  }
  void Add(const std::string& bucket, WallTime time, Duration took) {
    writes_.Add(bucket, {.second = Epoch(WallSeconds(time)), .took = took}, clock_.Now(),
                clock_.WallNow() + node_clock_error_);
  }
  bool IsReported() const { return writes_.Longest(clock_.Now()).has_value(); }

  SetClock clock_;
  WallTime written_ = clock_.WallNow() - seconds(1);
  Duration node_clock_error_{};
  bool has_backfill_ = false;
  LateWrites writes_;
};

TEST_F(LateWritesTest, ReportsWritersThatStayFarBehindUntilTheyCatchUp) {
  EXPECT_FALSE(Write(30, {.percent = 50}));
  EXPECT_TRUE(Write(10, {.percent = 50}));
  const auto backlog = writes_.Longest(clock_.Now());
  ASSERT_TRUE(backlog);
  EXPECT_EQ(backlog->bucket, "events");
  EXPECT_EQ(std::chrono::round<seconds>(backlog->behind), seconds(21));
  Write(5, {.percent = 200});
  EXPECT_TRUE(IsReported());
  Write(10, {.percent = 200});
  EXPECT_FALSE(IsReported());
}

TEST_F(LateWritesTest, TheReportEndsWhenTheWritersStop) {
  EXPECT_TRUE(Write(60, {.percent = 50}));
  clock_.passed += LateWrites::kMaxPause;
  EXPECT_FALSE(IsReported());
}

TEST_F(LateWritesTest, TheReportEndsWhenTheNodeHasTimeToSpare) {
  EXPECT_TRUE(Write(60, {.percent = 50}));
  Write(31, {.busy_percent = 10});
  EXPECT_FALSE(IsReported());
}

TEST_F(LateWritesTest, IgnoresAShortBacklog) {
  EXPECT_FALSE(Write(22, {.percent = 50}));
  EXPECT_FALSE(Write(60, {.percent = 150}));
}

TEST_F(LateWritesTest, IgnoresAWriterThatIsSlowByItself) {
  EXPECT_FALSE(Write(300, {.percent = 50, .busy_percent = 30}));
}

TEST_F(LateWritesTest, IgnoresABackfillBesideALiveWriterAndAfterIt) {
  has_backfill_ = true;
  EXPECT_FALSE(Write(100, {}));
  EXPECT_FALSE(Write(100, {.percent = 0}));
}

TEST_F(LateWritesTest, IgnoresALoadOfOldEvents) {
  written_ -= seconds(600);
  EXPECT_FALSE(Write(100, {.percent = 50}));
  EXPECT_FALSE(Write(100, {.percent = 1000}));
}

TEST_F(LateWritesTest, IgnoresAWriterWhoseClockIsBehindOrIsSetBack) {
  EXPECT_FALSE(Write(10, {}));
  written_ -= seconds(20);
  EXPECT_FALSE(Write(300, {}));
}

TEST_F(LateWritesTest, IgnoresAJumpOfTheNodesClock) {
  EXPECT_FALSE(Write(10, {}));
  node_clock_error_ = seconds(60);
  EXPECT_FALSE(Write(100, {}));
}

TEST_F(LateWritesTest, IgnoresTheBacklogAfterAnOutage) {
  EXPECT_FALSE(Write(10, {}));
  clock_.passed += seconds(120);
  EXPECT_FALSE(Write(200, {.percent = 200}));
}

TEST_F(LateWritesTest, ASecondOfTheFutureHidesNothing) {
  Add("events", WallTime(seconds(5'000'000)), {});
  EXPECT_TRUE(Write(60, {.percent = 50}));
}

TEST_F(LateWritesTest, WatchesALimitedNumberOfBucketsAndForgetsQuietOnes) {
  for (std::size_t i = 0; i < LateWrites::kMaxBuckets; ++i) Add(std::to_string(i), written_, {});
  EXPECT_FALSE(Write(60, {.percent = 30}));
  Write(10, {.percent = 1000});
  EXPECT_TRUE(Write(60, {.percent = 50}));
}

}  // namespace
}  // namespace carillon
