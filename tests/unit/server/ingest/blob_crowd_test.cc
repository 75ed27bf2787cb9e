#include "server/ingest/blob_crowd.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

class BlobCrowdTest : public testing::Test {
 protected:
  // Each of `loggers` sends one blob, spread over a second. Returns how many blobs wait.
  int RunSecond(int loggers, std::size_t body_bytes = 1000) {
    int waiting = 0;
    for (int logger = 0; logger < loggers; ++logger) {
      now_ += Duration(std::chrono::seconds(1)) / loggers;
      waiting += crowd_.ShouldWait(static_cast<std::uint64_t>(logger), body_bytes, now_) ? 1 : 0;
    }
    return waiting;
  }

  static constexpr std::uint64_t kOther = 1'000'000;
  BlobCrowd crowd_;
  Instant now_;
};

TEST_F(BlobCrowdTest, TheSmallBlobsOfManyLoggersWait) {
  RunSecond(300);
  for (int second = 0; second < 5; ++second) EXPECT_EQ(RunSecond(300), 300);
  EXPECT_EQ(RunSecond(300, BlobCrowd::kMaxBodyBytes + 1), 0);
}

TEST_F(BlobCrowdTest, TheBlobsOfFewLoggersDoNotWait) {
  for (const int loggers : {1, 20, 40, 40}) EXPECT_EQ(RunSecond(loggers), 0) << loggers;
  RunSecond(60);
  EXPECT_EQ(RunSecond(60), 60);
}

TEST_F(BlobCrowdTest, ALoneBlobAfterACrowdDoesNotWait) {
  RunSecond(300);
  EXPECT_FALSE(crowd_.ShouldWait(kOther, 1000, now_ + BlobCrowd::kMaxWait));
  now_ += std::chrono::seconds(5);
  for (const std::uint64_t logger : {1U, 2U}) EXPECT_FALSE(crowd_.ShouldWait(logger, 1000, now_));
}

TEST_F(BlobCrowdTest, ALoggerThatCatchesUpInACrowdWaitsOnce) {
  RunSecond(300);
  int waits = 0;
  for (std::uint64_t step = 0; step < 3000; ++step) {
    now_ += std::chrono::milliseconds(1);
    crowd_.ShouldWait(step % 1000, 1000, now_);
    waits += crowd_.ShouldWait(kOther, 1000, now_) ? 1 : 0;
  }
  EXPECT_EQ(waits, 1);
}

}  // namespace
}  // namespace carillon
