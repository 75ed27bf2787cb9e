#include "collector/pipeline/seal_bounds.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

constexpr std::int64_t kLatenessMs = 1000;

class SealBoundsTest : public testing::Test {
 protected:
  SealBounds bounds_{kLatenessMs};
};

TEST_F(SealBoundsTest, SealASecondWhenItsLatenessHasPassed) {
  EXPECT_EQ(bounds_.Advance(102'000, {}), Epoch(99));  // second 100 ends at 101, and 1 s later
  EXPECT_EQ(bounds_.Advance(102'001, {}), Epoch(100));
}

TEST_F(SealBoundsTest, WaitForARequestThatCameInTimeUntilItIsPacked) {
  const auto token = bounds_.Begin(101'500);  // it may have events of second 100
  EXPECT_EQ(bounds_.Advance(110'000, {}), Epoch(99));
  bounds_.HandleKept(token, 7);
  EXPECT_EQ(bounds_.Advance(110'000, {}), Epoch(99));
  bounds_.HandlePacked(6);  // another one's
  EXPECT_EQ(bounds_.Advance(110'000, {}), Epoch(99));
  bounds_.HandlePacked(7);
  EXPECT_EQ(bounds_.Advance(110'000, {}), Epoch(107));
}

TEST_F(SealBoundsTest, WaitForNoRequestThatWasRefused) {
  bounds_.End(bounds_.Begin(101'500));
  EXPECT_EQ(bounds_.Advance(110'000, {}), Epoch(107));
}

TEST_F(SealBoundsTest, StopBeforeWhatIsNotCommitted) {
  EXPECT_EQ(bounds_.Advance(110'000, Epoch(105)), Epoch(104));
  EXPECT_EQ(bounds_.Advance(110'000, {}), Epoch(107));
}

TEST_F(SealBoundsTest, NeverGoBack) {
  EXPECT_EQ(bounds_.Advance(110'000, {}), Epoch(107));
  EXPECT_EQ(bounds_.Advance(105'000, {}), Epoch(107));
}

TEST_F(SealBoundsTest, BeginAgainAfterAClockThatWasFarAhead) {
  EXPECT_EQ(bounds_.Advance(7'310'000, {}), Epoch(7307));
  EXPECT_EQ(bounds_.Advance(110'000, {}), Epoch(0));
  EXPECT_EQ(bounds_.Advance(110'000, Epoch(105)), Epoch(104));
}

}  // namespace
}  // namespace carillon
