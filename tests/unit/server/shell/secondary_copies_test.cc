#include "server/shell/secondary_copies.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

class SecondaryCopiesTest : public testing::Test {
 protected:
  // Each second, 100 copies are written and `reads` are read. Returns the verdict on the last one.
  bool Run(const std::string& bucket, int seconds, int reads) {
    bool is_unread = false;
    for (int second = 0; second < seconds; ++second) {
      now_ += std::chrono::seconds(1);
      for (int i = 0; i < 100; ++i) is_unread = copies_.NoteWrite(bucket, now_);
      for (int i = 0; i < reads; ++i) copies_.NoteRead(bucket);
    }
    return is_unread;
  }

  SecondaryCopies copies_;
  Instant now_;
};

TEST_F(SecondaryCopiesTest, AFewHedgedReadsLeaveThemUnread) {
  EXPECT_TRUE(Run("events", 1, 0));
  EXPECT_TRUE(Run("events", 60, 5));
}

TEST_F(SecondaryCopiesTest, AReaderGetsThePageCacheWithinSecondsAndKeepsItWhileItReads) {
  EXPECT_TRUE(Run("events", 600, 0));
  EXPECT_FALSE(Run("events", 3, 100));
  EXPECT_FALSE(Run("events", 600, 100));
  EXPECT_TRUE(Run("other", 1, 0));
  EXPECT_TRUE(Run("events", 30, 0));
}

}  // namespace
}  // namespace carillon
