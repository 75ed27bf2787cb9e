#include "feed/services/copy/repeat_commits.h"

#include <gmock/gmock.h>

#include "base/model/arrived_error.h"
#include "base/model/event_origin.h"
#include "feed/services/copy/copier.h"
#include "tests/unit/feed/services/copy/memory_side.h"

namespace carillon {
namespace {

// The target lists a chunk, and the remainder of another one after two deletions.
class RepeatCommitsTest : public testing::Test {
 protected:
  using Keys = std::set<ChunkKey>;
  static constexpr std::uint64_t kNow = CopyTestClock::kBegin;

  RepeatCommitsTest() {
    target_.Remove(first_);
    target_.Remove(second_);
    listed_ = target_.ListSeconds(kEveryEpoch, {}, CopySide::Detail::kLines)->seconds;
  }
  Status Repeat() { return RepeatCommits(listed_, &target_).status(); }
  // Commits with a line of this key get `refusal`.
  void Refuse(const ChunkKey& key, const Status& refusal) {
    target_.check_commit = [=](const Commit& commit) {
      return std::ranges::count(commit.chunks, key, &ChunkInfo::key) == 0 ? OkStatus() : refusal;
    };
  }

  MemorySide target_;
  const ChunkKey plain_ = target_.Add(kNow, 7, "value", "api");
  const ChunkKey first_ = target_.Add(kNow, 1);
  const ChunkKey second_ = target_.Add(kNow, NextChunkNumber(first_.number));
  const ChunkKey rest_ = target_.Add(kNow, NextChunkNumber(second_.number));
  std::vector<SideSecond> listed_;
};

TEST_F(RepeatCommitsTest, ASuccessorIsCommittedWithTheRemovalsOfItsPredecessors) {
  ASSERT_EQ(Repeat(), OkStatus());
  EXPECT_THAT(target_.AcknowledgedKeys(),
              testing::ElementsAre(Keys{plain_, rest_, RemovalOf(first_), RemovalOf(second_)}));
}

// As a node answers.
const Status kRival = ArrivedError(StatusCode::kFailedPrecondition,
                                   "another deletion has changed chunk A meanwhile: try again");

TEST_F(RepeatCommitsTest, AReplicaWithOnlyTheFirstDeletionGetsTheSecondByItself) {
  target_.check_commit = [this](const Commit& commit) {
    const auto has = [&](const ChunkKey& key) {
      return std::ranges::count(commit.chunks, key, &ChunkInfo::key) != 0;
    };
    return has(rest_) && has(RemovalOf(first_)) ? kRival : OkStatus();
  };
  ASSERT_EQ(Repeat(), OkStatus());
  EXPECT_THAT(
      target_.AcknowledgedKeys(),
      testing::ElementsAre(Keys{RemovalOf(first_)}, Keys{plain_, rest_, RemovalOf(second_)}));
  Refuse(rest_, kRival);
  EXPECT_EQ(Repeat().code(), StatusCode::kUnavailable);
}

TEST_F(RepeatCommitsTest, AChunkThatWasRemovedMeanwhileIsLeftOut) {
  target_.Remove(plain_);
  ASSERT_EQ(Repeat(), OkStatus());
  EXPECT_THAT(target_.AcknowledgedKeys(),
              testing::ElementsAre(Keys{rest_, RemovalOf(first_), RemovalOf(second_)}));
}

TEST_F(RepeatCommitsTest, AUserWhoMayNotRemoveRepeatsTheOtherChunks) {
  Refuse(RemovalOf(first_), MakeStatus(StatusCode::kPermissionDenied, "no right"));
  ASSERT_EQ(Repeat(), OkStatus());
  EXPECT_THAT(target_.AcknowledgedKeys(), testing::ElementsAre(Keys{plain_}));
  Refuse(plain_, MakeStatus(StatusCode::kPermissionDenied, "no right"));
  EXPECT_EQ(Repeat().code(), StatusCode::kPermissionDenied);
}

TEST_F(RepeatCommitsTest, OnlyExpiryAndLossExcuseAMissingAcknowledgement) {
  for (const Status& refusal : {OutOfRange("expired"), FailedPrecondition("not stored")}) {
    Refuse(plain_, refusal);
    EXPECT_EQ(Repeat(), OkStatus());
  }
  for (const Status& refusal : {Unavailable("down"), ResourceExhausted("full")}) {
    Refuse(plain_, refusal);
    EXPECT_EQ(Repeat(), refusal);
  }
}

TEST_F(RepeatCommitsTest, ACopierRepeatsOnceWhatItSkipsAlsoASecondWithOnlyRemovals) {
  const ChunkKey deleted = target_.Add(kNow - 9000, 1);
  target_.Remove(deleted);
  MemorySide source = target_;
  const CopyTestClock clock;
  Copier copier(&source, &target_, &clock, {.repeats_from = Epoch()});
  Refuse(plain_, Unavailable("down"));
  EXPECT_EQ(copier.CopyRange(kEveryEpoch).status(), Unavailable("down"));
  target_.acknowledged.clear();
  Refuse(plain_, OkStatus());
  for (int pass = 0; pass < 2; ++pass)
    ASSERT_EQ(copier.CopyRange(kEveryEpoch).status(), OkStatus());
  EXPECT_THAT(target_.AcknowledgedKeys(),
              testing::ElementsAre(Keys{RemovalOf(deleted)}, testing::Contains(plain_)));
  EXPECT_EQ(copier.totals().chunks + copier.totals().removals, 0);
}

TEST_F(RepeatCommitsTest, ACopierRepeatsItsOwnFailedCommitThatTheTargetLists) {
  MemorySide source = target_;
  const CopyTestClock clock;
  Copier copier(&source, &target_, &clock, {.repeats_from = Epoch(kNow + 1)});
  const ChunkKey late = source.Add(kNow, 9);
  Refuse(late, Unavailable("one replica has it"));
  ASSERT_FALSE(copier.CopyRange(kEveryEpoch).ok());
  target_.lines = source.lines;
  Refuse(late, OkStatus());
  ASSERT_EQ(copier.CopyRange(kEveryEpoch).status(), OkStatus());
  EXPECT_THAT(target_.AcknowledgedKeys(), testing::ElementsAre(testing::Contains(late)));
}

TEST_F(RepeatCommitsTest, ACopierSkipsNoFailedCommitThatOnlySomeListsShow) {
  const CopyTestClock clock;
  for (unsigned shown_by = 0; shown_by < 8; ++shown_by) {  // a bit for each list
    MemorySide source;
    MemorySide target;
    source.Add(kNow, 1);
    target.Add(kNow, 1);
    const ChunkKey failed = source.Add(kNow, 2);
    target.Add(kNow, 2);
    target.before_call = [&] {
      target.lines.erase(failed);
      if ((shown_by >> target.listed.size() & 1U) != 0) target.lines[failed] = source.lines[failed];
      return OkStatus();
    };
    Copier copier(&source, &target, &clock, {.repeats_from = Epoch()});
    ASSERT_EQ(copier.CopyRange(kEveryEpoch).status(), OkStatus());
    EXPECT_THAT(target.AcknowledgedKeys(), testing::Contains(testing::Contains(failed)))
        << shown_by;
  }
}

}  // namespace
}  // namespace carillon
