#include "server/node/write/watermarks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace carillon {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::Pair;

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
  EXPECT_LT(marks_.KnownOf("e").seals.size(), 3 * Watermarks::kWriterLifeSeconds);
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
  marks_.HearComplete("e", "1", Epoch(100));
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
  marks_.HearComplete("e", "1", Epoch(105));
  Watermarks told;
  for (const HeardSeal& heard : marks_.SealsOf("e", 110)) told.Hear(heard);
  EXPECT_EQ(told.MarksOf("e", 110), marks_.MarksOf("e", 110));
  EXPECT_EQ(told.MarksOf("e", 110).at("1"), Epoch(110));
}

TEST_F(WatermarksTest, OfAnEarlierTimeLeaveOutWhatWasSealedSince) {
  Hear(1, 100);
  const auto before = marks_.KnownOf("e");
  Hear(1, 105);
  EXPECT_THAT(marks_.MarksAfter(before, "e", 105), ElementsAre(Pair("1", Epoch(100))));
  Hear(2, 104);  // live then, and not heard of
  EXPECT_THAT(marks_.MarksAfter(before, "e", 105), IsEmpty());
}

TEST_F(WatermarksTest, ForgetTheWriterHeardLongestAgoWhenThereAreTooMany) {
  for (std::uint64_t i = 0; i <= Watermarks::kMaxWriters; ++i) Hear(i, 10 + i, 100 + i);
  EXPECT_EQ(MarkAt(101), 11u);
}

TEST_F(WatermarksTest, IgnoreSealsOfAClockThatWasAhead) {
  marks_.HandleTime(7300, 300);
  Hear(1, 7298, 7300);
  marks_.HearComplete("e", "1", Epoch(7298));
  marks_.HandleTime(100, 300);
  EXPECT_EQ(MarkAt(100), 0u);
  Hear(1, 7298);  // from a disk, or another node
  marks_.HearComplete("e", "1", Epoch(7298));
  EXPECT_EQ(MarkAt(100), 0u);
  Hear(1, 98);
  EXPECT_EQ(MarkAt(100), 98u);
  EXPECT_FALSE(marks_.HasLiveWriter("e", "1", 300));
}

}  // namespace
}  // namespace carillon
