#include "server/node/write/watermarks.h"

#include <algorithm>
#include <numeric>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace carillon {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::Pair;
using testing::SizeIs;

class WatermarksTest : public testing::Test {
 protected:
  WatermarksTest() {
    state_.version = StateVersion(1);
    for (const char* name : {"a", "b", "c", "e", "x"}) state_.buckets[name] = {};
    marks_ = Fresh(100);
  }
  Watermarks Fresh(std::uint64_t now) const {
    Watermarks marks;
    marks.HandleState(state_);
    marks.HandleTime(now, kMaxFuture);
    return marks;
  }
  Watermarks& At(std::uint64_t now) {
    marks_.HandleTime(now_ = now, kMaxFuture);
    return marks_;
  }
  // Without a stamp, as the stored seals from before 0.10.0.
  void Hear(std::uint64_t writer, std::uint64_t epoch, std::uint64_t heard_at = 100,
            const std::string& bucket = "e") {
    At(std::max(now_, heard_at))
        .Hear({.bucket = bucket,
               .dc = "1",
               .seal = {.writer = writer, .epoch = Epoch(epoch)},
               .heard_at = heard_at});
  }
  static HeardSeal Stamped(std::string_view name, std::uint64_t epoch, std::uint64_t stamp,
                           std::uint64_t marks = 0) {
    HeardSeal heard{"e", "1", SealOf(name, Epoch(epoch), marks), 100};
    heard.seal.stamp = stamp;
    return heard;
  }
  // Returns how many writers `from` has told.
  static std::size_t Tell(const Watermarks& from, Watermarks* to, std::uint64_t boot = 1) {
    const WriterNews news = from.NewsOf("e", to->PositionOf("e", NodeId()), boot);
    to->HearNews("e", NodeId(), news);
    return news.seals.size();
  }
  std::size_t Kept() const { return marks_.NewsOf("e", LogPosition(), 1).seals.size(); }
  std::uint64_t MarkAt(std::uint64_t now, const std::string& bucket = "e") {
    const auto marks = At(now).MarksOf(bucket);
    return marks.contains("1") ? marks.at("1").value() : 0;
  }

  static constexpr std::uint64_t kMaxFuture = 10'000;
  ClusterState state_;
  std::uint64_t now_ = 100;
  Watermarks marks_;
};

TEST_F(WatermarksTest, AreTheLeastSealOfLiveWriters) {
  Hear(1, 100);
  Hear(2, 90);
  EXPECT_THAT(At(100).MarksOf("e"), ElementsAre(Pair("1", Epoch(90))));
  EXPECT_THAT(At(100).MarksOf("other"), IsEmpty());
}

// As a piped load, which is a new writer after each pause.
TEST_F(WatermarksTest, ForgetWritersThatHaveLeftButNeitherASilentOneNorTheGreatestSeal) {
  Hear(1, 50);
  Hear(2 | Seal::kLeaves, 9000);
  for (std::uint64_t second = 100; second < 4000; ++second) {
    Hear(second, second - 1, second);
    Hear(second | Seal::kLeaves, second, second);
  }
  EXPECT_LT(Kept(), Watermarks::kListedSeconds * 5 / 4);
  EXPECT_EQ(MarkAt(9000), 9000u);
  Hear(1, 10, 9000);
  EXPECT_EQ(MarkAt(9000), 50u);
}

TEST_F(WatermarksTest, TellWhetherAWriterLives) {
  EXPECT_FALSE(At(100).HasLiveWriter("e", "1"));
  Hear(1, 90);
  EXPECT_TRUE(At(100).HasLiveWriter("e", "1"));
  EXPECT_FALSE(At(100).HasLiveWriter("e", "2"));
  EXPECT_FALSE(At(101 + Watermarks::kWriterLifeSeconds).HasLiveWriter("e", "1"));
  EXPECT_TRUE(At(100).HasLiveWriter("e", "1"));
  Hear(1 | Seal::kLeaves, 95);
  EXPECT_FALSE(At(100).HasLiveWriter("e", "1"));
}

TEST_F(WatermarksTest, DoNotWaitForAWriterThatWentAway) {
  Hear(1, 90, 100);
  Hear(2, 400, 400);
  EXPECT_EQ(MarkAt(400), 400u);
  EXPECT_EQ(MarkAt(100'000), 400u);
}

TEST_F(WatermarksTest, StopAtThePresent) {
  Hear(1, 340);
  EXPECT_EQ(MarkAt(100), 100u);
  EXPECT_EQ(MarkAt(500), 340u);
}

TEST_F(WatermarksTest, NeverGoBack) {
  Hear(1, 90, 100);
  Hear(1, 80, 101);
  EXPECT_EQ(MarkAt(101), 90u);
}

TEST_F(WatermarksTest, DoNotWaitForAWriterThatHasSaidGoodbye) {
  Hear(1, 90);
  Hear(2, 100);
  Hear(1 | Seal::kLeaves, 90);
  EXPECT_EQ(MarkAt(101), 100u);
  Hear(1, 95);  // late news of it
  EXPECT_EQ(MarkAt(101), 100u);
}

TEST_F(WatermarksTest, WaitForAWriterThatHasOnlyAnnouncedItself) {
  Hear(1, 100);
  Hear(2, 100);  // at the watermark that it was told
  Hear(1, 103);
  EXPECT_EQ(MarkAt(103), 100u);
  Hear(2, 102);
  EXPECT_EQ(MarkAt(103), 102u);
}

TEST_F(WatermarksTest, SayNothingWhereNobodyHasSealedASecond) {
  Hear(1, Seal::kNothing.value());
  EXPECT_THAT(At(100).MarksOf("e"), IsEmpty());
}

TEST_F(WatermarksTest, StayWhenAWriterBeginsWhereAllIsComplete) {
  Hear(1, 100);
  At(100).HandleListed("e", {{"1", Epoch(100)}});
  Hear(2, 50);
  EXPECT_EQ(MarkAt(100), 100u);
}

TEST_F(WatermarksTest, OneSealCountsForAllBucketsOfAWriter) {
  Hear(7, 90, 100, "a");
  Hear(7, 90, 100, "b");
  Hear(8, 95, 100, "c");
  Hear(7 | Seal::kOfAllBuckets, 110, 110, "a");
  EXPECT_EQ(MarkAt(111, "a"), 110u);
  EXPECT_EQ(MarkAt(111, "b"), 110u);
  EXPECT_EQ(MarkAt(111, "c"), 95u);  // it never wrote there
  Hear(9, 200, 100, "b");
  Hear(7 | Seal::kOfAllBuckets | Seal::kLeaves, 111, 112, "a");
  EXPECT_EQ(MarkAt(200, "b"), 200u);
}

TEST_F(WatermarksTest, AreKnownToWhomIsToldWhatIsHeard) {
  Hear(7, 90);
  Hear(7 | Seal::kOfAllBuckets, 110, 110, "other");
  At(110).HandleListed("e", {{"1", Epoch(105)}});
  Watermarks told = Fresh(110);
  Tell(marks_, &told);
  EXPECT_EQ(told.MarksOf("e"), marks_.MarksOf("e"));
  EXPECT_EQ(told.MarksOf("e").at("1"), Epoch(110));
}

TEST_F(WatermarksTest, OfAnEarlierTimeLeaveOutWhatWasSealedSince) {
  Hear(1, 100);
  const auto before = At(100).KnownOf("e");
  Hear(1, 105);
  EXPECT_THAT(At(105).MarksAfter(before, "e"), ElementsAre(Pair("1", Epoch(100))));
  Hear(2, 104);  // live then, and not heard of
  EXPECT_THAT(At(105).MarksAfter(before, "e"), IsEmpty());
}

// Its last commit may have come after the manifests were read.
TEST_F(WatermarksTest, OfAnEarlierTimeWaitForAWriterThatHasLeftSince) {
  Hear(1, 100);
  Hear(2, 90);
  const auto before = At(100).KnownOf("e");
  Hear(2 | Seal::kLeaves, 95);
  EXPECT_THAT(At(101).MarksAfter(before, "e"), ElementsAre(Pair("1", Epoch(90))));
  Hear(3 | Seal::kLeaves, 99);  // it has come and gone
  EXPECT_THAT(At(101).MarksAfter(before, "e"), IsEmpty());
  EXPECT_EQ(MarkAt(101), 100u);
}

TEST_F(WatermarksTest, WaitForTheSlowestWriterAlsoWhenThereAreTooMany) {
  constexpr std::uint64_t kWriters = WriterTable::kMaxWriters * 3 / 2;
  Hear(kWriters, 50, 100);
  for (std::uint64_t i = 0; i < kWriters; ++i) Hear(i, 99, 101);
  EXPECT_LT(At(101).WritersOf("e").size(), WriterTable::kMaxWriters * 5 / 4);
  EXPECT_EQ(MarkAt(101), 50u);
  Hear(kWriters + 1, 229, 230);
  EXPECT_EQ(MarkAt(230), 229u);
}

TEST_F(WatermarksTest, KeepALimitedNumberOfSilentWriters) {
  for (std::uint64_t i = 0; i < 3 * WriterTable::kMaxFormerWriters; ++i) Hear(i, 99 + i, 100 + i);
  EXPECT_LT(Kept(), WriterTable::kMaxFormerWriters * 5 / 4);
}

TEST_F(WatermarksTest, CountNoOutageAsSilence) {
  Hear(1, 99, 100);
  Hear(2, 99, 100);
  Hear(3, 9, 10);  // silent for 100 s before the outage
  marks_.HandleOutage(EpochsFrom(110, 1000));
  Hear(1, 999, 1000);
  EXPECT_EQ(MarkAt(1020), 9u);
  EXPECT_EQ(MarkAt(1021), 99u);
  marks_.HandleOutage(EpochsFrom(1100, 2000));
  EXPECT_EQ(MarkAt(2010), 99u);
  EXPECT_EQ(MarkAt(2011), 999u);
}

TEST_F(WatermarksTest, CountTheOutageOfOneNodeAsSilenceIfAnotherListened) {
  Hear(1, 999, 1000);
  Hear(2, 99, 100);
  marks_.HandleOutage(EpochsFrom(100, 1000));
  Watermarks also_down = Fresh(1000);
  also_down.HandleOutage(EpochsFrom(105, 990));
  Tell(also_down, &marks_);
  EXPECT_EQ(MarkAt(1000), 99u);
  Tell(Fresh(1000), &marks_);
  EXPECT_EQ(MarkAt(1000), 999u);
}

TEST_F(WatermarksTest, WaitForAWriterWhoseAttemptsFail) {
  Hear(1, 99, 100);
  Hear(2, 299, 300);
  for (const std::uint64_t writer : {1, 3}) {
    marks_.HearAttempt("e", "1", {.writer = writer, .epoch = Epoch(150)});
  }
  EXPECT_EQ(MarkAt(300), 99u);
  EXPECT_THAT(At(300).WritersOf("e"), SizeIs(2));
}

TEST_F(WatermarksTest, WaitAgainForWritersThatWereCutOffWithOneThatReturns) {
  Hear(1, 999, 1000);
  Hear(2, 998, 999);
  Hear(3, 899, 900);  // it had crashed before
  At(1200).HandleListed("e", {});
  EXPECT_FALSE(At(1200).HasLiveWriter("e", "1"));
  Hear(1, 1299, 1300);
  EXPECT_EQ(MarkAt(1300), 998u);
  Hear(1, 1320, 1321);
  EXPECT_EQ(MarkAt(1420), 998u);
  EXPECT_EQ(MarkAt(1421), 1320u);
}

TEST_F(WatermarksTest, DoNotWaitAgainForCrashedWritersWhenANewOneComes) {
  Hear(1, 999, 1000);
  At(1200).HandleListed("e", {});
  Hear(2, 1299, 1300);
  EXPECT_EQ(MarkAt(1300), 1299u);
}

TEST_F(WatermarksTest, DoNotWaitForeverForACrashedWriterBesideARareOne) {
  Hear(1, 999, 1000);
  for (const std::uint64_t now : {1000, 1200, 1400}) {
    At(now).HandleListed("e", {});
    Hear(2, now - 1, now);
  }
  EXPECT_EQ(MarkAt(1400), 1399u);
}

TEST_F(WatermarksTest, ListWritersWithTheirOrigins) {
  marks_.Hear({"e", "1", {.writer = 7, .epoch = Epoch(90)}, 100}, {.address = "a", .cell = "c"});
  At(300).Hear({"x", "1", {.writer = 7 | Seal::kOfAllBuckets, .epoch = Epoch(299)}, 300},
               {.address = "b", .user = "u"});
  Hear(8, 99, 100);
  Hear(9 | Seal::kLeaves, 99, 100);
  EXPECT_THAT(
      At(300).WritersOf("e"),
      ElementsAre(WriterStatus{"1", 7, Epoch(299), 300, WriterState::kLive, {"b", "u", "c"}},
                  WriterStatus{"1", 8, Epoch(99), 100, WriterState::kGivenUp},
                  WriterStatus{"1", 9, Epoch(99), 100, WriterState::kLeft}));
  EXPECT_THAT(At(101 + Watermarks::kListedSeconds).WritersOf("e"), SizeIs(1));
}

TEST_F(WatermarksTest, IgnoreSealsOfAClockThatWasAhead) {
  Hear(1, 72'998, 73'000);
  marks_.HandleListed("e", {{"1", Epoch(72'998)}});
  Watermarks ahead = Fresh(73'000);
  Tell(marks_, &ahead);
  EXPECT_EQ(MarkAt(100), 0u);
  Hear(1, 72'998);  // from a disk
  Tell(ahead, &marks_);
  EXPECT_EQ(MarkAt(100), 0u);
  Hear(1, 98);
  EXPECT_EQ(MarkAt(100), 98u);
  EXPECT_FALSE(At(300).HasLiveWriter("e", "1"));
}

TEST_F(WatermarksTest, AgreeOnWhetherAWriterHasReturnedInWhateverOrderItsSealsCome) {
  const std::vector<HeardSeal> life = {Stamped("web7", 90, 1), Stamped("web7", 1, 2, Seal::kLeaves),
                                       Stamped("web7", 80, 3),
                                       Stamped("web7", 1, 4, Seal::kLeaves)};
  for (const std::size_t count : {2, 3, 4}) {
    std::vector<std::size_t> order(count);
    std::ranges::iota(order, 0);
    do {
      Watermarks marks = Fresh(100);
      marks.Hear(Stamped("other", 99, 1));
      for (const std::size_t i : order) marks.Hear(life[i]);
      EXPECT_THAT(marks.MarksOf("e"), ElementsAre(Pair("1", Epoch(count == 3 ? 90 : 99))));
    } while (std::ranges::next_permutation(order).found);
  }
}

TEST_F(WatermarksTest, WaitForAWriterThatReturnsWithoutAStampOnceThatIsClear) {
  Hear(1 | Seal::kLeaves, 90, 100);
  Hear(1, 90, 102);  // at a slow replica
  EXPECT_FALSE(marks_.HasLiveWriter("e", "1"));
  Hear(1, 109, 110);
  EXPECT_TRUE(marks_.HasLiveWriter("e", "1"));
}

TEST_F(WatermarksTest, BelongToOneGenerationOfTheirBucket) {
  marks_.Hear(Stamped("old", 99, 1));
  marks_.HandleListed("e", {{"1", Epoch(99)}});
  Watermarks behind = Fresh(100);
  Tell(marks_, &behind);
  const Watermarks::Known known = marks_.KnownOf("e");
  state_.version = state_.bucket_generations["e"] = StateVersion(3);
  marks_.HandleState(state_);
  marks_.Hear(Stamped("old", 99, 2));
  Tell(behind, &marks_);
  EXPECT_THAT(marks_.WritersOf("e"), IsEmpty());

  HeardSeal first = Stamped("new", 50, 3);
  first.seal.generation = StateVersion(3);
  for (Watermarks* marks : {&marks_, &behind}) {
    marks->Hear(first);
    marks->HandleState(state_);
    EXPECT_THAT(marks->MarksOf("e"), ElementsAre(Pair("1", Epoch(50))));
    EXPECT_THAT(marks->MarksAfter(known, "e"), IsEmpty());
  }
}

TEST_F(WatermarksTest, TellOnlyTheWritersThatHaveChangedAndAllAfterARestart) {
  for (int i = 0; i < 5000; ++i) marks_.Hear(Stamped(fmt::format("web{}", i), 90, 1));
  Watermarks told = Fresh(100);
  EXPECT_EQ(Tell(marks_, &told), 5000u);
  EXPECT_EQ(Tell(marks_, &told), 0u);
  marks_.Hear(Stamped("web7", 91, 2));
  EXPECT_EQ(Tell(marks_, &told), 1u);
  EXPECT_EQ(told.WritersOf("e"), marks_.WritersOf("e"));

  Watermarks restarted = Fresh(100);
  restarted.Hear(Stamped("slow", 10, 3));
  EXPECT_EQ(Tell(restarted, &told, /*boot=*/2), 1u);
  EXPECT_THAT(told.MarksOf("e"), ElementsAre(Pair("1", Epoch(10))));
}

// The node that asks may ask no other replica of the seal.
TEST_F(WatermarksTest, TellAStoredSealThatAListHadBroughtBefore) {
  Watermarks replica = Fresh(100);
  Watermarks asking = Fresh(100);
  for (const std::uint64_t epoch : {90, 91}) {
    marks_.Hear(Stamped("web7", epoch, epoch));
    Tell(marks_, &replica);
    Tell(replica, &asking);
    replica.Hear(Stamped("web7", epoch, epoch));
    Tell(replica, &asking);
    EXPECT_THAT(asking.MarksOf("e"), ElementsAre(Pair("1", Epoch(epoch))));
  }
}

TEST_F(WatermarksTest, ReportTwoProcessesUnderOneNameButNoRestart) {
  const auto seal = [&](std::uint32_t process, std::uint64_t epoch, std::uint64_t now) {
    HeardSeal heard = Stamped("web7", epoch, now);
    heard.seal.process = process;
    heard.heard_at = now;
    At(now).Hear(heard);
    return marks_.WritersOf("e").at(0).is_shared;
  };
  EXPECT_FALSE(seal(1, 99, 100));
  for (std::uint64_t now = 101; now < 110; ++now) EXPECT_FALSE(seal(2, now - 20, now));
  for (std::uint64_t now = 110; now < 113; ++now)
    EXPECT_EQ(seal(1, now, now) || seal(2, now, now), now > 111);
  EXPECT_FALSE(seal(2, 200, 200));
  for (std::uint32_t now = 205; now < 230; now += 5) EXPECT_FALSE(seal(now, 200, now));  // crashes
  for (std::uint32_t now = 230; now < 240; ++now) EXPECT_FALSE(seal(now | kRepeats, 200, now));
}

TEST_F(WatermarksTest, TakeNoSealsThatOvertakeEachOtherForTwoProcesses) {
  // Each request is a process, whose number is its second here.
  const auto seal = [&](std::uint32_t epoch, std::uint32_t flags, std::uint64_t now) {
    HeardSeal heard = Stamped("web7", epoch, epoch);
    heard.seal.process = epoch | flags;
    heard.heard_at = now;
    At(now).Hear(heard);
    EXPECT_FALSE(marks_.WritersOf("e").at(0).is_shared) << now;
  };
  for (std::uint32_t now = 100; now < 110; ++now) {
    seal(now, kRepeats, now);
    seal(now, 0, now);
  }
  for (std::uint32_t now = 111; now < 121; now += 2) {
    seal(now, 0, now);
    seal(now - 1, 0, now);
  }
}

}  // namespace
}  // namespace carillon
