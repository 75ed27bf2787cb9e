#include "server/node/write/watermarks.h"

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
  void Hear(std::uint64_t writer, std::uint64_t epoch, std::uint64_t heard_at = 100,
            const std::string& bucket = "e") {
    marks_.Hear({.bucket = bucket,
                 .dc = "1",
                 .seal = {.writer = writer, .epoch = Epoch(epoch)},
                 .heard_at = heard_at});
  }
  std::uint64_t MarkAt(std::uint64_t now, const std::string& bucket = "e") const {
    const auto marks = marks_.MarksOf(bucket, now);
    return marks.contains("1") ? marks.at("1").value() : 0;
  }
  Watermarks marks_;
};

TEST_F(WatermarksTest, AreTheLeastSealOfLiveWriters) {
  Hear(1, 100);
  Hear(2, 90);
  EXPECT_THAT(marks_.MarksOf("e", 100), ElementsAre(Pair("1", Epoch(90))));
  EXPECT_THAT(marks_.MarksOf("other", 100), IsEmpty());
}

// As a piped load, which is a new writer after each pause.
TEST_F(WatermarksTest, ForgetWritersThatHaveLeftButNeitherASilentOneNorTheGreatestSeal) {
  Hear(1, 50);
  Hear(2 | Seal::kLeaves, 9000);
  for (std::uint64_t second = 100; second < 4000; ++second) {
    Hear(second, second - 1, second);
    Hear(second | Seal::kLeaves, second, second);
  }
  EXPECT_LT(marks_.KnownOf("e", 4000).at("1").seals.size(), 2 * Watermarks::kWriterLifeSeconds);
  EXPECT_LT(marks_.SealsOf("e", 4000).size(), 2 * Watermarks::kWriterLifeSeconds);
  EXPECT_LT(marks_.WritersOf("e", 0).size(), Watermarks::kListedSeconds * 5 / 4);  // all it keeps
  EXPECT_EQ(MarkAt(9000), 9000u);
  Hear(1, 10, 4000);
  EXPECT_EQ(MarkAt(4000), 50u);
}

TEST_F(WatermarksTest, TellWhetherAWriterLives) {
  EXPECT_FALSE(marks_.HasLiveWriter("e", "1", 100));
  Hear(1, 90);
  EXPECT_TRUE(marks_.HasLiveWriter("e", "1", 100));
  EXPECT_FALSE(marks_.HasLiveWriter("e", "2", 100));
  EXPECT_FALSE(marks_.HasLiveWriter("e", "1", 101 + Watermarks::kWriterLifeSeconds));
  Hear(1 | Seal::kLeaves, 95);
  EXPECT_FALSE(marks_.HasLiveWriter("e", "1", 100));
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
  EXPECT_THAT(marks_.MarksOf("e", 100), IsEmpty());
}

TEST_F(WatermarksTest, StayWhenAWriterBeginsWhereAllIsComplete) {
  Hear(1, 100);
  marks_.HandleListed("e", {{"1", Epoch(100)}}, 100);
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
  marks_.HandleListed("e", {{"1", Epoch(105)}}, 110);
  Watermarks told;
  for (const HeardSeal& heard : marks_.SealsOf("e", 110)) told.Hear(heard);
  EXPECT_EQ(told.MarksOf("e", 110), marks_.MarksOf("e", 110));
  EXPECT_EQ(told.MarksOf("e", 110).at("1"), Epoch(110));
}

TEST_F(WatermarksTest, OfAnEarlierTimeLeaveOutWhatWasSealedSince) {
  Hear(1, 100);
  const auto before = marks_.KnownOf("e", 100);
  Hear(1, 105);
  EXPECT_THAT(marks_.MarksAfter(before, "e", 105), ElementsAre(Pair("1", Epoch(100))));
  Hear(2, 104);  // live then, and not heard of
  EXPECT_THAT(marks_.MarksAfter(before, "e", 105), IsEmpty());
}

// Its last commit may have come after the manifests were read.
TEST_F(WatermarksTest, OfAnEarlierTimeWaitForAWriterThatHasLeftSince) {
  Hear(1, 100);
  Hear(2, 90);
  const auto before = marks_.KnownOf("e", 100);
  Hear(2 | Seal::kLeaves, 95);
  EXPECT_THAT(marks_.MarksAfter(before, "e", 101), ElementsAre(Pair("1", Epoch(90))));
  Hear(3 | Seal::kLeaves, 99);  // it has come and gone
  EXPECT_THAT(marks_.MarksAfter(before, "e", 101), IsEmpty());
  EXPECT_EQ(MarkAt(101), 100u);
}

TEST_F(WatermarksTest, WaitForTheSlowestWriterAlsoWhenThereAreTooMany) {
  constexpr std::uint64_t kWriters = Watermarks::kMaxWriters * 3 / 2;
  Hear(kWriters, 50, 100);
  for (std::uint64_t i = 0; i < kWriters; ++i) Hear(i, 99, 101);
  EXPECT_LT(marks_.WritersOf("e", 101).size(), Watermarks::kMaxWriters * 5 / 4);
  EXPECT_EQ(MarkAt(101), 50u);
  Hear(kWriters + 1, 229, 230);
  EXPECT_EQ(MarkAt(230), 229u);
}

TEST_F(WatermarksTest, KeepALimitedNumberOfSilentWriters) {
  for (std::uint64_t i = 0; i < 3 * Watermarks::kMaxFormerWriters; ++i) Hear(i, 99 + i, 100 + i);
  EXPECT_LT(marks_.WritersOf("e", 0).size(), Watermarks::kMaxFormerWriters * 5 / 4);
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
  Watermarks also_down;
  also_down.HandleOutage(EpochsFrom(105, 990));
  for (const HeardSeal& heard : also_down.SealsOf("e", 1000)) marks_.Hear(heard);
  EXPECT_EQ(MarkAt(1000), 99u);
  for (const HeardSeal& heard : Watermarks().SealsOf("e", 1000)) marks_.Hear(heard);
  EXPECT_EQ(MarkAt(1000), 999u);
}

TEST_F(WatermarksTest, WaitForAWriterWhoseAttemptsFail) {
  Hear(1, 99, 100);
  Hear(2, 299, 300);
  for (const std::uint64_t writer : {1, 3}) {
    marks_.HearAttempt({"e", "1", {.writer = writer, .epoch = Epoch(150)}, 290});
  }
  EXPECT_EQ(MarkAt(300), 99u);
  EXPECT_THAT(marks_.WritersOf("e", 300), SizeIs(2));
}

TEST_F(WatermarksTest, WaitAgainForWritersThatWereCutOffWithOneThatReturns) {
  Hear(1, 999, 1000);
  Hear(2, 998, 999);
  Hear(3, 899, 900);  // it had crashed before
  marks_.HandleListed("e", {}, 1200);
  EXPECT_FALSE(marks_.HasLiveWriter("e", "1", 1200));
  Hear(1, 1299, 1300);
  EXPECT_EQ(MarkAt(1300), 998u);
  Hear(1, 1320, 1321);
  EXPECT_EQ(MarkAt(1420), 998u);
  EXPECT_EQ(MarkAt(1421), 1320u);
}

TEST_F(WatermarksTest, DoNotWaitAgainForCrashedWritersWhenANewOneComes) {
  Hear(1, 999, 1000);
  marks_.HandleListed("e", {}, 1200);
  Hear(2, 1299, 1300);
  EXPECT_EQ(MarkAt(1300), 1299u);
}

TEST_F(WatermarksTest, DoNotWaitForeverForACrashedWriterBesideARareOne) {
  Hear(1, 999, 1000);
  for (const std::uint64_t now : {1000, 1200, 1400}) {
    marks_.HandleListed("e", {}, now);
    Hear(2, now - 1, now);
  }
  EXPECT_EQ(MarkAt(1400), 1399u);
}

TEST_F(WatermarksTest, ListWritersWithTheirOrigins) {
  marks_.Hear({"e", "1", {.writer = 7, .epoch = Epoch(90)}, 100}, {.address = "a", .cell = "c"});
  marks_.Hear({"x", "1", {.writer = 7 | Seal::kOfAllBuckets, .epoch = Epoch(299)}, 300},
              {.address = "b", .user = "u"});
  Hear(8, 99, 100);
  Hear(9 | Seal::kLeaves, 99, 100);
  EXPECT_THAT(
      marks_.WritersOf("e", 300),
      ElementsAre(WriterStatus{"1", 7, Epoch(299), 300, WriterState::kLive, {"b", "u", "c"}},
                  WriterStatus{"1", 8, Epoch(99), 100, WriterState::kGivenUp},
                  WriterStatus{"1", 9, Epoch(99), 100, WriterState::kLeft}));
  EXPECT_THAT(marks_.WritersOf("e", 101 + Watermarks::kListedSeconds), SizeIs(1));
}

TEST_F(WatermarksTest, IgnoreSealsOfAClockThatWasAhead) {
  marks_.HandleTime(7300, 300);
  Hear(1, 7298, 7300);
  marks_.HandleListed("e", {{"1", Epoch(7298)}}, 7300);
  marks_.HandleTime(100, 300);
  EXPECT_EQ(MarkAt(100), 0u);
  Hear(1, 7298);  // from a disk, or another node
  marks_.HandleListed("e", {{"1", Epoch(7298)}}, 7300);
  EXPECT_EQ(MarkAt(100), 0u);
  Hear(1, 98);
  EXPECT_EQ(MarkAt(100), 98u);
  EXPECT_FALSE(marks_.HasLiveWriter("e", "1", 300));
}

}  // namespace
}  // namespace carillon
