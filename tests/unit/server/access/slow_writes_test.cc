#include "server/access/slow_writes.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

using std::chrono::seconds;

class SlowWritesTest : public testing::Test {
 protected:
  struct EachSecond {
    int slow = 0;
    int fast = 0;
  };
  void Pass(seconds time, const EachSecond& requests) {
    for (const Instant end = now_ + time; now_ < end; now_ += seconds(1)) {
      for (int i = 0; i < requests.slow; ++i) writes_.AddSlow(seconds(2), now_);
      for (int i = 0; i < requests.fast; ++i) writes_.AddFast(now_);
    }
  }
  bool IsLasting() const { return writes_.LastingFor(now_).has_value(); }

  SlowWrites writes_;
  Instant now_{seconds(1000)};
};

TEST_F(SlowWritesTest, LastsAfterHalfAMinuteAndEndsWithFastWrites) {
  Pass(seconds(30), {.slow = 1, .fast = 3});
  EXPECT_FALSE(IsLasting());
  Pass(seconds(5), {.slow = 1, .fast = 3});
  EXPECT_TRUE(IsLasting());
  Pass(seconds(5), {.fast = 1});
  EXPECT_FALSE(IsLasting());
  Pass(seconds(10), {.slow = 1});
  EXPECT_FALSE(IsLasting());
}

TEST_F(SlowWritesTest, EndsWhenNobodyWrites) {
  Pass(seconds(40), {.slow = 1});
  Pass(seconds(15), {});
  EXPECT_FALSE(IsLasting());
}

TEST_F(SlowWritesTest, IgnoresAFewSlowWritesAndOneLongStall) {
  Pass(seconds(302), {.slow = 1, .fast = 4});
  EXPECT_FALSE(IsLasting());
  Pass(seconds(300), {});
  for (int i = 0; i < 100; ++i) writes_.AddSlow(seconds(300), now_);
  EXPECT_FALSE(IsLasting());
}

TEST_F(SlowWritesTest, NoticesOneWriterWhoseWritesTakeVeryLong) {
  for (int i = 0; i < 3; ++i) writes_.AddSlow(seconds(29), now_ += seconds(29));
  EXPECT_TRUE(IsLasting());
}

TEST_F(SlowWritesTest, NoticesWritesThatPiledUpAndEndTogether) {
  for (const int took : {50, 75, 25}) writes_.AddSlow(seconds(took), now_);
  EXPECT_TRUE(IsLasting());
}

}  // namespace
}  // namespace carillon
