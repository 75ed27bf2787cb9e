#include "base/process/failure_watch.h"

#include <gmock/gmock.h>

#include "base/model/arrived_error.h"
#include "base/model/retry_hint.h"
#include "base/reason.h"

namespace carillon {
namespace {

class FailureWatchTest : public testing::Test {
 protected:
  // One write a second, with the outcomes in turn.
  void Write(int seconds, const std::vector<Status>& outcomes, std::string_view bucket = "shop") {
    for (int i = 0; i < seconds; ++i) {
      now_ += std::chrono::seconds(1);
      watch_.Add({.bucket = bucket}, outcomes[turn_++ % outcomes.size()], now_);
    }
  }
  bool IsReported() const { return !watch_.Lasting(now_).empty(); }

  const Status failure_ = Unavailable("no luck");
  FailureWatch watch_;
  Instant now_{std::chrono::hours(1)};
  std::size_t turn_ = 0;
};

TEST_F(FailureWatchTest, ReportsFailuresThatLastUntilTheyEnd) {
  Write(30, {failure_, OkStatus()});
  EXPECT_FALSE(IsReported());
  Write(1, {Internal("a new cause")});
  const std::vector<LastingFailure> lasting = watch_.Lasting(now_);
  ASSERT_EQ(lasting.size(), 1u);
  EXPECT_THAT(lasting[0].buckets, testing::ElementsAre("shop"));
  EXPECT_EQ(lasting[0].error, "a new cause");
  EXPECT_EQ(std::pair(lasting[0].failures, lasting[0].attempts), std::pair(16ul, 31ul));
  Write(5, {OkStatus()});
  EXPECT_FALSE(IsReported());
}

TEST_F(FailureWatchTest, TheBurstsOfARollingRestartAreNoProblem) {
  for (int second = 0; second < 300; ++second) {
    Write(1, {second % 30 < 10 ? failure_ : OkStatus()});
    ASSERT_FALSE(IsReported()) << second;
  }
}

TEST_F(FailureWatchTest, ALoggerWhoseWritesFailSlowlyIsReportedWithoutABreak) {
  constexpr std::chrono::seconds kTook(20);
  for (int second = 1; second < 200; ++second) {
    now_ += std::chrono::seconds(1);
    if (second % kTook.count() == 0) watch_.Add({.took = kTook}, failure_, now_);
    ASSERT_EQ(IsReported(), second >= 40) << second;
  }
}

TEST_F(FailureWatchTest, ASuspendedProcessRaisesNoAlarm) {
  for (int i = 0; i < 9; ++i) watch_.Add({.took = std::chrono::minutes(5)}, failure_, now_);
  Write(3, {failure_}, "");
  EXPECT_FALSE(IsReported());
}

TEST_F(FailureWatchTest, RareFailuresAreNoProblem) {
  for (int second = 0; second < 60; ++second) {
    Write(1, {failure_});
    for (int i = 0; i < 200; ++i) watch_.Add({.bucket = "shop"}, OkStatus(), now_);
  }
  EXPECT_FALSE(IsReported());
}

TEST_F(FailureWatchTest, ABusyBucketDoesNotHideAFailingOne) {
  for (int second = 0; second < 40; ++second) {
    Write(1, {failure_});
    for (int i = 0; i < 200; ++i) watch_.Add({.bucket = "busy"}, OkStatus(), now_);
    watch_.Add({.traffic = Traffic::kReads, .bucket = "shop"}, OkStatus(), now_);
  }
  EXPECT_TRUE(IsReported());
}

TEST_F(FailureWatchTest, BackpressureCountsOnlyWhileNothingSucceeds) {
  const Status busy = WithRetryHint(ResourceExhausted("busy"), std::chrono::seconds(1));
  Write(60, {busy, busy, busy, OkStatus()});
  EXPECT_FALSE(IsReported());
  Write(31, {busy});
  EXPECT_TRUE(IsReported());
}

TEST_F(FailureWatchTest, ClientsAndQuotasCauseNoFailure) {
  for (const Status& status :
       {InvalidArgument("x"), NotFound("x"), AlreadyExists("x"), Cancelled("x"), OutOfRange("x"),
        FailedPrecondition("x"), MakeStatus(StatusCode::kPermissionDenied, "x"),
        WithReason(DeadlineExceeded("x"), ErrorReason::kClientsFault),
        ArrivedError(StatusCode::kResourceExhausted, "bucket b is over its quota of 1 bytes/s"),
        ArrivedError(StatusCode::kUnavailable, "the epoch is 900 s in the future")}) {
    Write(60, {status});
    EXPECT_FALSE(IsReported()) << ToString(status);
  }
}

TEST_F(FailureWatchTest, InventedBucketsTakeLimitedMemory) {
  for (int second = 0; second < 40; ++second) {
    now_ += std::chrono::seconds(1);
    for (int i = 0; i < 300; ++i) watch_.Add({.bucket = std::to_string(i)}, failure_, now_);
  }
  const LastingFailure lasting = watch_.Lasting(now_).at(0);
  EXPECT_EQ(lasting.buckets.size(), FailureWatch::kMaxSpells);
  EXPECT_EQ(lasting.failures, 40u * 300);
}

}  // namespace
}  // namespace carillon
