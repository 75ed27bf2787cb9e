#include <gmock/gmock.h>

#include "base/model/event_origin.h"
#include "base/reason.h"
#include "feed/services/copy/copier.h"
#include "feed/services/copy/repeat_commits.h"
#include "tests/unit/feed/services/copy/memory_side.h"

namespace carillon {
namespace {

// Both sides have one second with ten chunks.
class LostChunksTest : public testing::Test {
 protected:
  static constexpr std::uint64_t kSecond = CopyTestClock::kBegin - 9000;

  LostChunksTest() {
    for (std::uint64_t number = 0; number < 10; ++number) {
      keys_.push_back(source_.Add(kSecond, number));
      target_.Add(kSecond, number);
    }
    target_.check_commit = [this](const Commit& commit) {  // as a node does
      for (const ChunkInfo& line : commit.chunks) {
        if (IsRemoval(line.key) || target_.values.contains(line.key)) continue;
        return WithReason(FailedPrecondition("not stored"), ErrorReason::kChunkNotStored);
      }
      return OkStatus();
    };
  }
  Status Pass() { return copier_.RunPass(&hours_); }

  CopyTestClock clock_;
  MemorySide source_;
  MemorySide target_;
  std::vector<ChunkKey> keys_;
  Copier copier_{&source_, &target_, &clock_, {.source_removed_at = 0, .repeats_from = Epoch()}};
  HourSchedule hours_;
};

TEST_F(LostChunksTest, RefusedCommitsShowExactlyTheChunksOfAnUnrecordedLoss) {
  target_.values.erase(keys_[2]);
  target_.values.erase(keys_[7]);
  const auto listed = target_.ListSeconds(kEveryEpoch, {}, CopySide::Detail::kLines)->seconds;
  EXPECT_THAT(*RepeatCommits(listed, &target_), testing::ElementsAre(keys_[2], keys_[7]));
  EXPECT_EQ(target_.acknowledged.size(), 8);

  ASSERT_EQ(Pass(), OkStatus());
  EXPECT_EQ(target_.values, source_.values);
  EXPECT_EQ(source_.bytes_read, 2 * source_.values[keys_[2]].size());
}

TEST_F(LostChunksTest, ALossThatIsRecordedAfterTheComparisonIsRefilled) {
  ASSERT_EQ(Pass(), OkStatus());
  target_.values.erase(keys_[2]);
  target_.recorded_losses = {BucketLoss()};
  ASSERT_EQ(Pass(), OkStatus());
  EXPECT_EQ(target_.values, source_.values);
  EXPECT_EQ(copier_.totals().chunks, 1);
}

TEST_F(LostChunksTest, InALossOnlyACommitProvesAChunkStored) {
  ASSERT_EQ(Pass(), OkStatus());
  target_.values.erase(keys_[2]);
  target_.recorded_losses = {BucketLoss()};
  target_.names_lost = false;
  ASSERT_EQ(Pass(), OkStatus());
  EXPECT_EQ(target_.values, source_.values);
}

TEST_F(LostChunksTest, ALostChunkWithOtherBytesIsAConflict) {
  target_.values.erase(target_.Add(kSecond, 2, "other"));
  target_.recorded_losses = {BucketLoss()};
  ASSERT_EQ(Pass(), OkStatus());
  EXPECT_THAT(copier_.totals().conflicts, testing::ElementsAre(keys_[2]));
  EXPECT_FALSE(target_.values.contains(keys_[2]));
}

TEST_F(LostChunksTest, ASourcesLossRemovesNothingAndFinishesItsHour) {
  const auto before = target_.Visible();
  source_.Remove(keys_[1]);
  const ChunkKey remainder = source_.Add(kSecond, NextChunkNumber(keys_[1].number), "rest");
  const auto values = std::exchange(source_.values, {});
  source_.recorded_losses = {BucketLoss()};
  ASSERT_EQ(Pass(), OkStatus());
  EXPECT_EQ(target_.Visible(), before);
  EXPECT_EQ(copier_.totals().lost, 1);
  EXPECT_EQ(copier_.totals().last_lost, remainder);
  EXPECT_THAT(hours_.UnfinishedHours(), testing::IsEmpty());

  source_.values = values;
  ASSERT_EQ(copier_.CopyRange(kEveryEpoch).status(), OkStatus());
  EXPECT_EQ(target_.Visible(), source_.Visible());
}

TEST_F(LostChunksTest, ARefillThatChangesNoTokenIsCopiedAMinuteLater) {
  const ChunkKey key = source_.Add(kSecond, 77);
  const auto damaged = source_.values.extract(key);
  source_.recorded_losses = {BucketLoss()};
  ASSERT_EQ(Pass(), OkStatus());
  ASSERT_EQ(Pass(), OkStatus());
  EXPECT_EQ(copier_.totals().compared_hours, 1);

  source_.values[key] = damaged.mapped();
  clock_.passed += std::chrono::minutes(1);
  ASSERT_EQ(Pass(), OkStatus());
  EXPECT_EQ(target_.values, source_.values);
}

}  // namespace
}  // namespace carillon
