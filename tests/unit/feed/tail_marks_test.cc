#include "feed/tail_marks.h"

#include <algorithm>
#include <map>
#include <set>

#include <gmock/gmock.h>

#include "base/model/event_origin.h"
#include "base/model/settled.h"
#include "base/random.h"
#include "feed/tail.h"
#include "feed/whole_seconds.h"

namespace carillon {
namespace {

using std::chrono::milliseconds;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

// A bucket with writers, and a caller of a Tail that gives marks. Seconds count from kStart.
class TailMarksTest : public testing::Test {
 protected:
  static constexpr std::int64_t kStart = 1'700'000'000;
  static Epoch At(std::int64_t second) {
    return Epoch(static_cast<std::uint64_t>(kStart + second));
  }
  static std::int64_t SecondOf(Epoch epoch) {
    return static_cast<std::int64_t>(epoch.value()) - kStart;
  }
  std::int64_t Second() const { return (now_ - Instant()) / std::chrono::seconds(1); }

  void Begin(const MarkOptions& options = {}, std::int64_t from = 0, TailLimits limits = {}) {
    tail_.emplace(At(from), At(Second()), limits, options);
  }
  ChunkKey Add(std::int64_t second, const std::string& dc = "1") {
    const ChunkKey key{At(second), dc, "cell0", "WEB", "", ++chunks_ << 31};
    stored_.insert(key);
    log_.changed.Add(EpochsFrom(key.epoch.value(), key.epoch.value() + 1));
    log_.added[key.epoch].insert(ChunkKeyHash(key));
    return key;
  }
  void Seal(std::int64_t second, const std::string& dc = "1") { watermarks_[dc] = At(second); }

  // Does what the tail says for so long. Returns "3" for a chunk of second 3, "mark 3", and
  // "unsealed 3".
  std::vector<std::string> Run(Duration time = std::chrono::seconds(1)) {
    const Instant end = now_ + time;
    while (now_ < end && !tail_->has_ended()) {
      const Tail::Step step = tail_->Next(now_);
      if (step == Tail::Step::kWait) now_ = std::min(end, tail_->wake_at());
      if (step == Tail::Step::kPoll)
        tail_->HandleChanges(std::exchange(log_, {}), now_, At(Second()));
      if (step == Tail::Step::kList) Print(List(tail_->NextRange()));
    }
    return std::exchange(lines_, {});
  }

  // A page has two seconds, and takes a millisecond.
  std::vector<ChunkInfo> List(const EpochRange& range) {
    ++lists_;
    now_ += milliseconds(1);
    std::vector<carillon::Second> seconds;
    std::optional<Epoch> next_from;
    for (auto at = stored_.lower_bound({.epoch = range.first});
         at != stored_.end() && at->epoch < range.limit; ++at) {
      if (seconds.empty() || seconds.back().epoch != at->epoch) {
        if (seconds.size() == 2) next_from = at->epoch;
        if (next_from) break;
        seconds.push_back({.epoch = at->epoch, .dc = at->dc, .chunks = {}});
      }
      seconds.back().chunks.push_back({.key = *at});
      ++listed_chunks_;
      seconds.back().revision += ChunkKeyHash(*at);
    }
    const std::vector<ChunkKey> removed(removed_.begin(), removed_.end());
    const std::vector<std::pair<std::string, Epoch>> marks(watermarks_.begin(), watermarks_.end());
    return tail_->HandlePage(
        {seconds, removed, next_from, is_partial_, marks, idle_, {}, {}, now_});
  }

  void Print(const std::vector<ChunkInfo>& chunks) {
    for (const ChunkInfo& chunk : chunks) {
      PrintMarks(chunk.key.epoch);
      if (chunk.key == deleted_when_read_) {
        Thin(chunk.key);
        tail_->HandleRemoved(chunk.key);
        continue;
      }
      lines_.push_back(std::to_string(SecondOf(chunk.key.epoch)));
      ++printed_[chunk.key];
    }
    PrintMarks(std::nullopt);
  }
  void PrintMarks(std::optional<Epoch> unread) {
    while (const auto mark = tail_->TakeMark(unread)) {
      mark_ = SecondOf(mark->epoch);
      lines_.push_back(fmt::format("{} {}", mark->is_sealed ? "mark" : "unsealed", mark_));
    }
  }
  void Thin(ChunkKey key) {
    stored_.erase(key);
    removed_.insert(key);
    key.number = NextChunkNumber(key.number);
    stored_.insert(key);
  }

  std::optional<Tail> tail_;
  Instant now_;
  BucketChanges log_;
  std::uint64_t chunks_ = 0;
  std::set<ChunkKey> stored_;
  std::set<ChunkKey> removed_;
  std::map<std::string, Epoch> watermarks_ = {{"1", At(-1)}};
  std::vector<std::string> idle_;
  bool is_partial_ = false;
  std::optional<ChunkKey> deleted_when_read_;
  std::vector<std::string> lines_;
  std::map<ChunkKey, int> printed_;
  std::int64_t mark_ = -1;
  int lists_ = 0;
  std::size_t listed_chunks_ = 0;
};

TEST_F(TailMarksTest, PrintsChunksAtOnceAndMarksAfterTheSeal) {
  Begin();
  Add(0);
  Add(1);
  EXPECT_THAT(Run(), ElementsAre("0", "1"));
  Seal(0);
  EXPECT_THAT(Run(), ElementsAre("mark 0"));
  Seal(2);
  EXPECT_THAT(Run(), ElementsAre("mark 1", "mark 2"));
  Add(-500);
  EXPECT_THAT(Run(), ElementsAre("-500"));
  EXPECT_THAT(tail_->TakeNotices(), IsEmpty());
}

TEST_F(TailMarksTest, ListsALargeSecondOnlyOnceItIsComplete) {
  Begin({.waits_for_complete = true});
  for (std::int64_t second = 0; second < 10; ++second) {
    for (std::size_t i = 0; i < TailMarks::kManyChunks; ++i) Add(second);
    EXPECT_THAT(Run(), IsEmpty());
    Seal(second);
    EXPECT_THAT(Run(milliseconds(300)), testing::SizeIs(TailMarks::kManyChunks + 1));
    EXPECT_EQ(mark_, second);
  }
  EXPECT_LE(listed_chunks_, 11 * TailMarks::kManyChunks);
}

TEST_F(TailMarksTest, WaitsForCompleteSecondsAndPrintsThemInOrder) {
  Begin({.waits_for_complete = true});
  for (const int second : {3, 1, 0}) Add(second);
  EXPECT_THAT(Run(std::chrono::seconds(5)), IsEmpty());
  EXPECT_TRUE(tail_->has_caught_up());
  Add(0);
  Seal(2);
  EXPECT_THAT(Run(), ElementsAre("0", "0", "mark 0", "1", "mark 2"));
  Add(1);
  EXPECT_THAT(Run(), ElementsAre("1"));
  Seal(3);
  EXPECT_THAT(Run(), ElementsAre("3", "mark 3"));
}

TEST_F(TailMarksTest, AMarkDoesNotDependOnTheChangeLog) {
  Begin();
  Run(std::chrono::seconds(5));
  Add(3);
  log_ = {};
  Seal(4);
  EXPECT_THAT(Run(), ElementsAre("mark 0", "mark 2", "3", "mark 4"));
}

TEST_F(TailMarksTest, NeedsEveryDcWithALiveWriter) {
  Seal(-1, "2");
  Begin();
  Seal(5);
  EXPECT_THAT(Run(std::chrono::seconds(6)), IsEmpty());
  Seal(0, "2");
  EXPECT_THAT(Run(), ElementsAre("mark 0"));
  idle_ = {"2"};
  Run();
  EXPECT_EQ(mark_, 5);
  EXPECT_THAT(tail_->TakeNotices(), IsEmpty());
}

TEST_F(TailMarksTest, NeedsOnlyTheDcOfItsFilter) {
  Seal(0, "2");
  Begin({.dc = "2"});
  EXPECT_THAT(Run(), ElementsAre("mark 0"));
}

TEST_F(TailMarksTest, GetsTheLastChunkOfAWriterThatLeavesDuringAList) {
  Seal(-1, "2");
  Begin({.waits_for_complete = true});
  Seal(0);
  Run();
  idle_ = {"2"};
  for (const int lists = lists_; lists_ == lists;) EXPECT_THAT(Run(milliseconds(1)), IsEmpty());
  Add(0, "2");
  EXPECT_THAT(Run(), ElementsAre("0", "mark 0"));
}

TEST_F(TailMarksTest, FollowsTheClockWithOneNoticeUntilAWriterSeals) {
  watermarks_.clear();
  Begin({.waits_for_complete = true});
  Add(0);
  EXPECT_THAT(Run(std::chrono::seconds(2)), IsEmpty());
  EXPECT_THAT(tail_->TakeNotices(), ElementsAre(HasSubstr("no writer seals")));
  EXPECT_THAT(Run(std::chrono::seconds(kSecondsToSettle + 1)),
              ElementsAre("0", "unsealed 0", "unsealed 1"));
  Seal(2);
  EXPECT_THAT(Run(std::chrono::seconds(20)), ElementsAre("mark 2"));
  EXPECT_THAT(tail_->TakeNotices(), IsEmpty());
}

TEST_F(TailMarksTest, AWriterThatRestartsCausesNoNotice) {
  Begin();
  Seal(0);
  idle_ = {"1"};
  EXPECT_THAT(Run(std::chrono::seconds(6)), ElementsAre("mark 0"));
  idle_.clear();
  EXPECT_THAT(Run(std::chrono::seconds(20)), IsEmpty());
  EXPECT_THAT(tail_->TakeNotices(), IsEmpty());
}

TEST_F(TailMarksTest, SaysOnceThatItWaitsForAWriter) {
  Begin();
  EXPECT_THAT(Run(std::chrono::seconds(200)), IsEmpty());
  EXPECT_THAT(tail_->TakeNotices(), ElementsAre(HasSubstr("waiting for a writer of dc 1")));
  EXPECT_LT(lists_, 200 * 5);
}

TEST_F(TailMarksTest, APartialListGivesNoMark) {
  Begin({.waits_for_complete = true});
  Add(0);
  Seal(0);
  is_partial_ = true;
  EXPECT_THAT(Run(std::chrono::seconds(10)), IsEmpty());
  EXPECT_LT(lists_, 50);
  is_partial_ = false;
  EXPECT_THAT(Run(), ElementsAre("0", "mark 0"));
}

TEST_F(TailMarksTest, AMarkWaitsForTheRemainderOfAChunk) {
  for (const bool waits : {false, true}) {
    stored_.clear();
    Begin({.waits_for_complete = waits});
    deleted_when_read_ = Add(0);
    Seal(0);
    EXPECT_THAT(Run(), ElementsAre("0", "mark 0"));
  }
}

TEST_F(TailMarksTest, EndsWithTheMarkBeforeTo) {
  for (const int second : {-1, 0, 2}) Add(second);
  Begin({.to = At(2)});
  EXPECT_THAT(Run(), ElementsAre("0"));
  Seal(9);
  Run();
  EXPECT_EQ(mark_, 1);
  EXPECT_EQ(printed_.size(), 1U);
  EXPECT_TRUE(tail_->has_ended());
}

TEST_F(TailMarksTest, AResumedTailRepeatsAllAfterTheMarkHoweverOldItIs) {
  Begin();
  Add(0);
  Add(1);
  Seal(0);
  Run(std::chrono::seconds(2 * Tail::kWindowSeconds));
  const TailPosition position = tail_->Position().value_or(TailPosition());
  tail_.emplace(position, TailLimits(), MarkOptions());
  Add(1);
  log_ = {.has_gap = true};
  Seal(1);
  EXPECT_THAT(Run(), ElementsAre("1", "1", "mark 1"));
}

TEST_F(TailMarksTest, SaysThatSecondsExpiredWhileItWaited) {
  Begin({.waits_for_complete = true});
  Add(0);
  Run(std::chrono::seconds(40));
  tail_->CheckTtl("events", 30, At(Second()));
  EXPECT_THAT(tail_->TakeNotices(), ElementsAre(HasSubstr("fell behind the ttl")));
}

TEST_F(TailMarksTest, FollowsSteadySealsCloselyWithFewLists) {
  Begin();
  Run(milliseconds(1300));
  for (int second = 0; second < 100; ++second) {
    Seal(second);
    Run(milliseconds(30));
    EXPECT_TRUE(second < 5 || mark_ == second) << second;
    Run(Instant() + milliseconds(2300 + 1000 * second) - now_);
  }
  EXPECT_LT(lists_, 100 * 10);
}

TEST_F(TailMarksTest, ListsLessOftenTheLongerASealIsOverdue) {
  Begin();
  Run(milliseconds(1300));
  Seal(0);
  Run(milliseconds(100));
  lists_ = 0;
  Run(milliseconds(4000));
  EXPECT_LT(lists_, 50);
}

// The watermark stands for longer than the window and the memory last, and the log has gaps.
TEST_F(TailMarksTest, EachPunctualChunkComesOnceAndBeforeItsMark) {
  for (std::uint64_t seed = 0; seed < 4; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    now_ = Instant();
    stored_.clear();
    printed_.clear();
    log_ = {};
    std::int64_t sealed = mark_ = -1;
    Seal(sealed);
    Begin({.waits_for_complete = seed % 2 == 1}, 0, {.max_remembered = seed < 2 ? 40U : 100'000U});
    while (Second() < 1000) {
      Add(sealed + 1 +
          static_cast<std::int64_t>(random.Below(static_cast<std::uint64_t>(Second() - sealed))));
      if (seed >= 2 && random.Below(40) == 0) {
        for (std::size_t i = 0; i < TailMarks::kManyChunks; ++i) Add(sealed + 1);
      }
      if (random.Below(50) == 0) log_ = {.has_gap = true};
      is_partial_ = random.Below(10) == 0;
      if ((Second() < 100 || Second() > 900) && random.Below(3) == 0) Seal(sealed = Second() - 1);
      const Epoch unmarked = At(mark_ + 1);
      Run();
      for (auto at = stored_.lower_bound({.epoch = unmarked});
           at != stored_.end() && at->epoch <= At(mark_); ++at) {
        ASSERT_EQ(printed_[*at], 1) << ToString(*at);
      }
    }
    is_partial_ = false;
    Run(std::chrono::seconds(5));
    EXPECT_EQ(mark_, sealed);
    EXPECT_THAT(printed_, testing::Each(testing::Pair(testing::_, 1)));
  }
}

TEST(WholeSecondsTest, PrintsOneLineForEachSecond) {
  WholeSeconds seconds(Epoch(10));
  seconds.Add(Epoch(11), "{\"a\":1}\n{\"a\": 2}\n");
  seconds.Add(Epoch(13), "{}],\"late\":true,\"x\":[{}\n");
  seconds.AddUnreadable(Epoch(13));
  EXPECT_EQ(seconds.TakeLate(), "");
  EXPECT_EQ(seconds.Take({.epoch = Epoch(12)}),
            "{\"second\":11,\"events\":[{\"a\":1},{\"a\":2}]}\n{\"second\":12,\"events\":[]}\n");
  seconds.Add(Epoch(11), "{}\n");
  EXPECT_EQ(seconds.TakeLate(), "{\"second\":11,\"late\":true,\"events\":[{}]}\n");
  EXPECT_EQ(
      seconds.Take({.epoch = Epoch(13), .is_sealed = false}),
      R"({"second":13,"unsealed":true,"partial":true,"events":["{}],\"late\":true,\"x\":[{}"]})"
      "\n");
}

}  // namespace
}  // namespace carillon
