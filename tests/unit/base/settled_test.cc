#include "base/model/settled.h"

#include <optional>

#include <gtest/gtest.h>

namespace carillon {
namespace {

TEST(SettledTest, IsTheWatermarkWhileWritersSealInTime) {
  EXPECT_EQ(SettledTo(Epoch(998), 1000), Epoch(998));
  EXPECT_EQ(SettledTo(Epoch(992), 1000), Epoch(992));
}

TEST(SettledTest, FollowsTheClockWithoutARecentSeal) {
  EXPECT_EQ(SettledTo(std::nullopt, 1000), Epoch(991));
  EXPECT_EQ(SettledTo(Epoch(990), 1000), Epoch(991));
  EXPECT_EQ(SettledTo(Epoch(5), 1000), Epoch(991));
  EXPECT_EQ(SettledTo(std::nullopt, 3), Epoch(0));
}

TEST(SettledTest, ACallerMayWaitLongerForWriters) {
  EXPECT_EQ(SettledTo(Epoch(970), 1000, 60), Epoch(970));
  EXPECT_EQ(SettledTo(Epoch(900), 1000, 60), Epoch(939));
}

}  // namespace
}  // namespace carillon
