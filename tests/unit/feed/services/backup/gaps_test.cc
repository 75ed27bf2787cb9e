#include "feed/services/backup/gaps.h"

#include <gmock/gmock.h>

namespace carillon::backup {
namespace {

BucketEdges EdgesWithLoss(std::uint64_t shown, bool is_closed = false) {
  return {.shown = Epoch(shown),
          .whole = Epoch(std::max<std::uint64_t>(shown, 500)),
          .losses = {{.seconds = EpochsFrom(0, 500), .is_closed = is_closed}}};
}

TEST(SavedGapsTest, ALossIsAGapUntilAPassAfterItsClosing) {
  SavedGaps gaps;
  gaps.Follow(EdgesWithLoss(100), Epoch(600), true);
  gaps.Follow(EdgesWithLoss(200), Epoch(700), true);
  EXPECT_THAT(gaps.lost.ranges(), testing::ElementsAre(EpochsFrom(100, 500)));
  EXPECT_EQ(gaps.Describe("events", EpochsFrom(499, 600)).size(), 1);
  EXPECT_EQ(gaps.Describe("events", EpochsFrom(500, 600)).size(), 0);
  gaps.Follow(EdgesWithLoss(300, /*is_closed=*/true), Epoch(800), false);
  EXPECT_FALSE(gaps.lost.empty());
  gaps.Follow(EdgesWithLoss(300, /*is_closed=*/true), Epoch(800), true);
  EXPECT_TRUE(gaps.lost.empty());
}

TEST(SavedGapsTest, ALossThatExpiresOpenStaysAGap) {
  SavedGaps gaps;
  gaps.Follow(EdgesWithLoss(100), Epoch(600), true);
  gaps.Follow({.shown = Epoch(500), .whole = Epoch(500)}, Epoch(1000), true);
  EXPECT_THAT(gaps.lost.ranges(), testing::ElementsAre(EpochsFrom(100, 500)));
}

TEST(SavedGapsTest, MissedSecondsEndOnlyWhereTheBucketIsWholeAgain) {
  SavedGaps gaps;
  gaps.missed.Add(EpochsFrom(100, 400));
  gaps.Follow({.shown = Epoch(50), .whole = Epoch(300)}, Epoch(1000), true);
  EXPECT_THAT(gaps.missed.ranges(), testing::ElementsAre(EpochsFrom(100, 300)));
}

TEST(SavedGapsTest, AServiceDoesNotBringBackGapsThatAnAdminHasClosed) {
  SavedGaps stored;
  stored.missed.Add(EpochsFrom(100, 200));
  SavedGaps own = stored;
  own.missed.Add(EpochsFrom(300, 400));
  EXPECT_THAT(own.RebasedOn(stored, {}).missed.ranges(),
              testing::ElementsAre(EpochsFrom(300, 400)));
}

}  // namespace
}  // namespace carillon::backup
