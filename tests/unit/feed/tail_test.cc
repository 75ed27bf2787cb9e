#include "feed/tail.h"

#include <algorithm>
#include <set>

#include <gmock/gmock.h>

#include "base/model/event_origin.h"
#include "base/random.h"
#include "feed/change_cursor.h"

namespace carillon {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

// A bucket with a change log, and a caller of the Tail.
class TailTest : public testing::Test {
 protected:
  static constexpr std::uint64_t kStart = 1'700'000'000;
  static constexpr std::uint64_t kLongAgo = kStart - 400 * kDaySeconds;

  void Begin(std::uint64_t from = kStart, TailLimits limits = {}) {
    tail_.emplace(Epoch(from), Epoch(second_), limits);
    log_ = {.has_gap = true};
    Run();
  }

  ChunkKey Add(std::uint64_t epoch, std::uint64_t place) {
    const ChunkKey key{Epoch(epoch), "1", "cell0", "WEB", "", place << 31};
    stored_.insert(key);
    Name(key);
    return key;
  }
  void Change(std::uint64_t epoch) { log_.changed.Add(EpochsFrom(epoch, epoch + 1)); }
  void Name(const ChunkKey& key) {
    Change(key.epoch.value());
    log_.added[key.epoch].insert(ChunkKeyHash(key));
  }
  // Deletes some events of the chunk. Returns its remainder.
  ChunkKey Thin(ChunkKey key) {
    stored_.erase(key);
    removed_.insert(key);
    key.number = NextChunkNumber(key.number);
    stored_.insert(key);
    Name(key);
    return key;
  }

  // Lets `seconds` pass, and does all that the tail says. Returns the chunks that it prints.
  std::vector<ChunkKey> Run(std::uint64_t seconds = 1) {
    second_ += seconds;
    now_ += std::chrono::seconds(seconds);
    listed_.clear();
    listed_chunks_ = 0;
    printed_.clear();
    for (Tail::Step step{}; (step = tail_->Next(now_)) != Tail::Step::kWait;) {
      if (step == Tail::Step::kList) {
        List(tail_->NextRange());
      } else {
        tail_->HandleChanges(std::exchange(log_, {}), now_, Epoch(second_));
      }
    }
    return printed_;
  }

  // A page has two seconds.
  void List(const EpochRange& range) {
    listed_.push_back(range);
    now_ += list_time_;
    std::vector<Second> seconds;
    std::optional<Epoch> next_from;
    for (auto at = stored_.lower_bound({.epoch = range.first});
         at != stored_.end() && at->epoch < range.limit && !next_from; ++at) {
      const bool is_new = seconds.empty() || seconds.back().epoch != at->epoch;
      if (is_new && seconds.size() == 2) {
        next_from = at->epoch;
        continue;
      }
      if (is_new) seconds.push_back({.epoch = at->epoch, .dc = "1", .chunks = {}});
      seconds.back().revision += ChunkKeyHash(*at);
      if (tail_->is_checking()) continue;
      seconds.back().chunks.push_back({.key = *at});
      ++listed_chunks_;
    }
    const std::vector<ChunkKey> removed(removed_.begin(), removed_.end());
    for (const ChunkInfo& chunk : tail_->HandlePage({.seconds = seconds,
                                  .removed = removed,
                                  .next_from = next_from,
                                  .partial = is_partial_,
                                  .answered_at = now_})) {
      printed_.push_back(chunk.key);
    }
  }

  // Begins a tail that has printed a chunk of each of the `seconds` before kStart.
  void BeginWithHistory(std::uint64_t seconds, TailLimits limits = {}) {
    for (std::uint64_t back = 1; back <= seconds; ++back) Add(kStart - back, 1);
    Begin(kStart - seconds, limits);
    ASSERT_EQ(printed_.size(), seconds);
  }

  std::optional<Tail> tail_;
  std::uint64_t second_ = kStart;
  Instant now_;
  Duration list_time_ = {};
  std::size_t listed_chunks_ = 0;  // in the last Run
  bool is_partial_ = false;
  BucketChanges log_;
  std::set<ChunkKey> stored_;
  std::set<ChunkKey> removed_;
  std::vector<EpochRange> listed_;
  std::vector<ChunkKey> printed_;
};

TEST_F(TailTest, GivesOneNoticeForPartialPagesInARow) {
  for (const std::uint64_t back : {50, 40, 30, 20}) Add(kStart - back, 1);
  is_partial_ = true;
  Begin(kStart - 60);
  EXPECT_EQ(printed_.size(), 4U);
  EXPECT_THAT(tail_->TakeNotices(), testing::ElementsAre(testing::HasSubstr("may be missing")));
  for (const bool is_partial : {false, true}) {
    tail_->HandlePage({{}, {}, std::nullopt, is_partial});
    EXPECT_EQ(tail_->TakeNotices().size(), is_partial ? 1U : 0U);
  }
}

TEST_F(TailTest, PrintsWhatIsStoredFromItsFirstSecondOn) {
  Add(kStart - 61, 1);
  std::vector<ChunkKey> wanted;
  for (const std::uint64_t back : {60, 50, 40, 30, 0}) wanted.push_back(Add(kStart - back, 1));
  Begin(kStart - 60);
  EXPECT_EQ(printed_, wanted);
  EXPECT_TRUE(tail_->has_caught_up());
  EXPECT_THAT(tail_->TakeNotices(), IsEmpty());
}

TEST_F(TailTest, ListsOnlyTheSecondsThatHaveChanged) {
  Begin();
  Run();
  EXPECT_THAT(listed_, IsEmpty());
  const ChunkKey key = Add(kStart + 1, 1);
  EXPECT_THAT(Run(), ElementsAre(key));
  ASSERT_EQ(listed_.size(), 1U);
  EXPECT_EQ(listed_[0].first, key.epoch);
  EXPECT_EQ(listed_[0].limit, Epoch(kStart + 2));
}

TEST_F(TailTest, PrintsALateChunkButNotTheOthersOfItsSecond) {
  Add(kLongAgo, 1);
  Begin();
  const ChunkKey late = Add(kLongAgo, 2);
  EXPECT_THAT(Run(), ElementsAre(late));
  Name(late);  // by a slow replica
  EXPECT_THAT(Run(3600), IsEmpty());
}

TEST_F(TailTest, PrintsNothingForARepair) {
  Add(kLongAgo, 1);
  Begin();
  log_.changed.Add(EpochsFrom(kLongAgo, kLongAgo + 1));
  EXPECT_THAT(Run(), IsEmpty());
  EXPECT_THAT(listed_, IsEmpty());
}

TEST_F(TailTest, PrintsAChunkThatWasNamedBeforeListsHadIt) {
  Begin();
  const ChunkKey late = Add(kLongAgo, 1);
  stored_.clear();
  EXPECT_THAT(Run(), IsEmpty());
  stored_.insert(late);
  log_.changed.Add(EpochsFrom(kLongAgo, kLongAgo + 1));
  EXPECT_THAT(Run(), ElementsAre(late));
}

TEST_F(TailTest, DoesNotPrintTheRemainderOfAnOldOrPrintedChunk) {
  ChunkKey old = Add(kLongAgo, 1);
  Begin();
  ChunkKey late = Add(kLongAgo, 2);
  ChunkKey recent = Add(kStart, 3);
  EXPECT_THAT(Run(), ElementsAre(late, recent));
  for (int deletion = 0; deletion < 3; ++deletion) {
    for (ChunkKey* key : {&old, &late, &recent}) *key = Thin(*key);
    EXPECT_THAT(Run(Tail::kWindowSeconds), IsEmpty());
  }
}

TEST_F(TailTest, PrintsTheRemainderOfAChunkThatItNeverSaw) {
  Begin();
  const ChunkKey late = Thin(Thin(Add(kLongAgo, 2)));
  const ChunkKey recent = Thin(Add(kStart, 3));
  EXPECT_THAT(Run(), ElementsAre(late, recent));
}

TEST_F(TailTest, PrintsTheRemainderOfAChunkThatItCouldNotRead) {
  Begin();
  for (const std::uint64_t epoch : {kLongAgo, kStart}) {
    const ChunkKey key = Add(epoch, 2);
    EXPECT_THAT(Run(), ElementsAre(key));
    const ChunkKey remainder = Thin(key);
    tail_->HandleRemoved(key);
    EXPECT_THAT(Run(), ElementsAre(remainder));
  }
}

TEST_F(TailTest, TriesALostChunkAtEachChangeOfItsSecondUntilItIsPrinted) {
  Begin();
  for (const std::uint64_t epoch : {kLongAgo, kStart}) {
    const ChunkKey lost = Add(epoch, 1);
    const ChunkKey whole = Add(epoch, 2);
    EXPECT_THAT(Run(), ElementsAre(lost, whole));
    for (int attempt = 0; attempt < 2; ++attempt) {
      tail_->HandleUnreadable(lost);
      Change(epoch - 1);
      Change(epoch + 1);
      EXPECT_THAT(Run(), IsEmpty());
      Change(epoch);
      EXPECT_THAT(Run(), ElementsAre(lost));
    }
    Change(epoch);
    EXPECT_THAT(Run(), IsEmpty());
  }
}

TEST_F(TailTest, PrintsALostChunkThatReturnsAfterItsSecondHasLeftTheWindow) {
  Begin();
  const ChunkKey whole = Add(kStart, 1);
  const ChunkKey thinned = Add(kStart, 2);
  for (const ChunkKey& key : Run()) tail_->HandleUnreadable(key);
  for (int poll = 0; poll < 3; ++poll) EXPECT_THAT(Run(Tail::kWindowSeconds), IsEmpty());
  const ChunkKey remainder = Thin(thinned);
  EXPECT_THAT(Run(), ElementsAre(whole, remainder));
}

TEST_F(TailTest, AfterAGapListsItsWindowAndSaysWhatItCannotKnow) {
  Begin();
  Add(kStart, 1);
  Run();
  const ChunkKey missed = Add(kStart + 5, 2);
  Add(kLongAgo, 3);
  log_ = {.has_gap = true};
  EXPECT_THAT(Run(10 * Tail::kWindowSeconds), ElementsAre(missed));
  EXPECT_THAT(tail_->TakeNotices(), ElementsAre(HasSubstr("before 2023-11-14T22:13:20")));
}

TEST_F(TailTest, AfterAGapPrintsNewChunksFirstAndListsOnlyChangedSeconds) {
  BeginWithHistory(500);
  const ChunkKey late = Add(kStart - 300, 2);
  const ChunkKey live = Add(second_, 3);
  log_ = {.has_gap = true};
  EXPECT_THAT(Run(), ElementsAre(live, late));
  EXPECT_GE(listed_.front().first, Epoch(kStart - 10));
  EXPECT_LE(listed_chunks_, 13U);
}

TEST_F(TailTest, ANewChunkWaitsForNoCheckOfABusyNode) {
  BeginWithHistory(500);
  list_time_ = std::chrono::milliseconds(20);
  const ChunkKey late = Add(kStart - 20, 2);
  log_ = {.has_gap = true};
  Run();
  std::uint64_t place = 10;
  for (; printed_.size() < 2; ++place) {
    ASSERT_LT(place, 1000U);
    const ChunkKey live = Add(second_, place);
    ASSERT_THAT(Run(), testing::Contains(live));
    ASSERT_EQ(printed_.front(), live);
    ASSERT_LE(listed_.size(), 3U);
  }
  EXPECT_EQ(printed_.back(), late);
  EXPECT_GT(place, 100U);
}

TEST_F(TailTest, AFullWindowKeepsItsUncheckedSeconds) {
  BeginWithHistory(100, {.max_remembered = 200});
  list_time_ = std::chrono::milliseconds(20);
  std::set<ChunkKey> wanted;
  for (const std::uint64_t back : {99, 60, 59, 15}) wanted.insert(Add(kStart - back, 2));
  log_ = {.has_gap = true};
  std::vector<ChunkKey> all = Run();
  for (std::uint64_t place = 10; place < 310; ++place) {
    wanted.insert(Add(second_, place));
    if (place % 30 != 9) continue;
    for (const ChunkKey& key : Run()) all.push_back(key);
  }
  EXPECT_THAT(all, testing::UnorderedElementsAreArray(wanted));
}

TEST_F(TailTest, APositionCoversTheUncheckedSecondsButTheyExpireWithoutANotice) {
  BeginWithHistory(500);
  list_time_ = std::chrono::milliseconds(20);
  const ChunkKey late = Add(kStart - 100, 2);
  log_ = {.has_gap = true};
  EXPECT_THAT(Run(), IsEmpty());
  tail_->CheckTtl("events", 200, Epoch(second_));
  EXPECT_THAT(tail_->TakeNotices(), ElementsAre(HasSubstr("gap")));
  tail_.emplace(tail_->Position().value_or(TailPosition()), TailLimits());
  EXPECT_THAT(Run(), testing::Contains(late));
}

TEST_F(TailTest, AResumedTailPrintsWhatWasAddedSinceItsPosition) {
  Add(kLongAgo, 1);
  Begin();
  const ChunkKey printed = Add(kStart, 2);
  Run(100);
  tail_.emplace(*ParseTailPosition(EncodeTailPosition(*tail_->Position())), TailLimits());
  const ChunkKey late = Add(kLongAgo, 3);
  const ChunkKey recent = Add(second_, 4);
  EXPECT_THAT(Run(), ElementsAre(late, recent));
  EXPECT_THAT(tail_->TakeNotices(), IsEmpty());
  const ChunkKey unnamed = Add(kStart + 5, 5);
  log_ = {.has_gap = true};
  EXPECT_THAT(Run(), ElementsAre(printed, unnamed));
}

TEST_F(TailTest, HasNoPositionWhileALateChunkIsOnlyNamed) {
  Begin();
  Add(kLongAgo, 1);
  tail_->HandleChanges(log_, now_, Epoch(second_));
  EXPECT_FALSE(tail_->Position());
}

TEST_F(TailTest, NamesTheCauseOfAGap) {
  const NodeId one(Uuid{{1}});
  const NodeId two(Uuid{{2}});
  const auto notices = [&](const ChangeCursor& after, bool has_gap) {
    tail_.emplace(TailPosition{.log_cursor = EncodeChangeCursor({{one, {7, 1}}})}, TailLimits());
    log_ = {.cursor = EncodeChangeCursor(after), .has_gap = has_gap};
    Run();
    return tail_->TakeNotices();
  };
  EXPECT_THAT(notices({{one, {7, 2}}}, false), IsEmpty());
  EXPECT_THAT(notices({{one, {7, 99'999}}}, true), ElementsAre(HasSubstr("fell behind")));
  EXPECT_THAT(notices({{one, {8, 1}}}, true), ElementsAre(HasSubstr("restarted")));
  EXPECT_THAT(notices({{one, {7, 1}}, {two, {3, 1}}}, true), ElementsAre(HasSubstr("joined")));
  EXPECT_THAT(notices({}, true), ElementsAre(HasSubstr("left")));
}

TEST_F(TailTest, PrintsNothingBeforeAFirstSecondInTheFuture) {
  Begin(kStart + 100);
  Add(kStart + 99, 1);
  const ChunkKey key = Add(kStart + 100, 2);
  EXPECT_THAT(Run(), ElementsAre(key));
}

TEST_F(TailTest, PrintsEachChunkOnceWithLittleMemory) {
  Random random(7);
  std::vector<ChunkKey> live;
  for (std::uint64_t place = 1; place <= 20; ++place) live.push_back(Add(kStart - place, place));
  Begin(kStart, {.max_remembered = 40});
  for (std::uint64_t place = 100; place < 2000; place += 4) {
    std::set<ChunkKey> wanted;
    ChunkKey& victim = live[random.Below(live.size())];
    victim = Thin(victim);
    for (std::uint64_t i = 0; i < 4; ++i) {
      live.push_back(Add(second_ - random.Below(i == 0 ? 1000 : 3), place + i));
      wanted.insert(live.back());
    }
    ASSERT_THAT(Run(), testing::ElementsAreArray(wanted)) << place;
  }
}

TEST(ChangeCursorTest, ReadsOnlyWhatItWrote) {
  const ChangeCursor cursor = {{NodeId(RandomUuid()), {.boot = ~std::uint64_t{0}, .sequence = 7}},
                               {NodeId(RandomUuid()), {.boot = 1, .sequence = 0}}};
  const std::string text = EncodeChangeCursor(cursor);
  EXPECT_EQ(ParseChangeCursor(text).value(), cursor);
  EXPECT_THAT(ParseChangeCursor("").value(), IsEmpty());
  for (const std::string& bad :
       {text.substr(0, text.size() - 4), text + "AAAA", std::string("?")}) {
    EXPECT_EQ(ParseChangeCursor(bad).status().code(), StatusCode::kInvalidArgument) << bad;
  }
}

}  // namespace
}  // namespace carillon
