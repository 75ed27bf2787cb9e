#include "server/query/views/view_pieces.h"

#include <gmock/gmock.h>

#include "base/hash.h"

#include "base/model/second_digest.h"

namespace carillon {
namespace {

constexpr std::uint64_t kHour = ViewPiece::kHour;
constexpr std::uint64_t kDay = ViewPiece::kDay;
constexpr std::uint64_t kFirst = 100 * kDay;
constexpr std::uint64_t kSql = 7;  // a hash of it

class ViewPiecesTest : public testing::Test {
 protected:
  void Keep(const ViewPiece& piece, std::uint64_t version = 1) {
    pieces_.Add({.epoch = Epoch(piece.start),
                 .dc = "1",
                 .chunks = {{.key = KeyOf(piece, version, 0xabc)}}});
  }
  void KeepHoursAndTheirDay(std::uint64_t hours) {
    for (std::uint64_t hour = 0; hour < hours; ++hour) Keep({.start = kFirst + hour * kHour});
    const ViewPiece day{.start = kFirst, .seconds = kDay};
    pieces_.Add({.epoch = Epoch(kFirst),
                 .dc = "1",
                 .chunks = {{.key = KeyOf(day, 1, *pieces_.DigestOfHours(day))}}});
  }
  // "day 0, hour 24, 25-26 missing": in hours since kFirst.
  std::string Cover(std::uint64_t first, std::uint64_t limit) const {
    const auto cover = pieces_.CoverOf({.first = Epoch(first), .limit = Epoch(limit)});
    std::string text;
    for (const ChunkInfo& chunk : cover.kept) {
      text += fmt::format("{} {}, ", chunk.key.type, (chunk.key.epoch.value() - kFirst) / kHour);
    }
    for (const EpochRange& range : cover.missing) {
      text += fmt::format("{}-{} missing, ", range.first.value() - kFirst,
                          range.limit.value() - kFirst);
    }
    return text;
  }

  StoredPieces pieces_{kSql};
};

// Days that are stored have it in their keys.
TEST_F(ViewPiecesTest, TheDigestOfADayStaysAsItIs) {
  KeepHoursAndTheirDay(24);
  std::uint64_t digest = kSql;
  for (std::uint64_t hour = kFirst; hour < kFirst + kDay; hour += kHour) {
    digest = Hash64(fmt::format("{} {}:1:view:hour::chunk1099511630524", digest, hour));
  }
  EXPECT_EQ(pieces_.DigestOfHours({.start = kFirst, .seconds = kDay}), digest);
}

TEST_F(ViewPiecesTest, TakesDaysWhereTheyAreWholeAndNothingTwice) {
  KeepHoursAndTheirDay(26);
  EXPECT_EQ(Cover(kFirst, kFirst + kDay + kHour), "day 0, hour 24, ");
  EXPECT_EQ(Cover(kFirst + 22 * kHour, kFirst + kDay), "hour 22, hour 23, ");
  EXPECT_EQ(Cover(kFirst + kDay, kFirst + kDay + 3 * kHour),
            "hour 24, hour 25, 93600-97200 missing, ");
}

TEST_F(ViewPiecesTest, ADayCoversOnlyTheHoursThatItWasMadeFrom) {
  KeepHoursAndTheirDay(22);
  EXPECT_EQ(Cover(kFirst, kFirst + kDay), "day 0, 79200-86400 missing, ");
  pieces_.Drop({.start = kFirst});
  EXPECT_THAT(Cover(kFirst, kFirst + kDay), testing::StartsWith("hour 1, hour 2, "));
}

TEST_F(ViewPiecesTest, AnHourKnowsWhenSecondsOfItHaveExpired) {
  const auto listed = [](std::initializer_list<std::uint64_t> seconds) {
    ListedSeconds all;
    for (const std::uint64_t second : seconds)
      all.Add({.epoch = Epoch(kFirst + second), .dc = "1"});
    return all;
  };
  ChunkKey key = KeyOf({.start = kFirst}, 1, 0xabc);
  key.cell = listed({10, 20}).Cell();
  EXPECT_FALSE(listed({5, 10, 20}).LacksSomeOf(key));
  EXPECT_TRUE(listed({10}).LacksSomeOf(key));
  EXPECT_TRUE(listed({20, 30}).LacksSomeOf(key));
}

TEST_F(ViewPiecesTest, ADayWhoseHoursHaveChangedDoesNotCount) {
  KeepHoursAndTheirDay(24);
  EXPECT_EQ(Cover(kFirst, kFirst + kDay), "day 0, ");
  Keep({.start = kFirst + 7 * kHour}, 2);
  EXPECT_THAT(Cover(kFirst, kFirst + kDay), testing::StartsWith("hour 0, hour 1, "));
}

// A view was removed, and another got its name, while a member still stored groups of the first.
TEST_F(ViewPiecesTest, GroupsOfAnotherSelectDoNotCount) {
  StoredPieces pieces(kSql);
  for (const std::uint64_t of_sql : {kSql, kSql + 1, std::uint64_t{0}}) {
    const ViewPiece hour{.start = kFirst + of_sql * kHour};
    pieces.Add({.epoch = Epoch(hour.start),
                .dc = "1",
                .chunks = {{.key = KeyOf(hour, 1, 0xabc, of_sql)}}});
  }
  const ViewPiece ours{.start = kFirst + kSql * kHour};
  const ViewPiece other{.start = kFirst + (kSql + 1) * kHour};
  EXPECT_EQ(pieces.Of(ours).size(), 1U);
  EXPECT_EQ(pieces.Of(other).size(), 0U);
  EXPECT_EQ(pieces.Replaced(other).size(), 1U);
  EXPECT_EQ(pieces.Of({.start = kFirst}).size(), 1U);  // stored before there were subtypes
}

TEST_F(ViewPiecesTest, WhatIsNotKeptIsMissingOnce) {
  Keep({.start = kFirst + 2 * kHour});
  EXPECT_EQ(Cover(kFirst, kFirst + 5 * kHour + 7), "hour 2, 0-7200 missing, 10800-18007 missing, ");
  EXPECT_EQ(Cover(kFirst + 5, kFirst + 9), "5-9 missing, ");
}

TEST_F(ViewPiecesTest, TheLastVersionCounts) {
  const ViewPiece piece{.start = kFirst};
  Keep(piece, 3);
  Keep(piece, 2);
  ASSERT_EQ(pieces_.Of(piece).size(), 2u);
  EXPECT_EQ(VersionOf(pieces_.Of(piece).back().key), 3u);
  EXPECT_TRUE(IsMadeFrom(pieces_.Of(piece).back().key, 0xabc));
  EXPECT_FALSE(IsMadeFrom(pieces_.Of(piece).back().key, 0xabd));
}

TEST_F(ViewPiecesTest, ADigestChangesWithEachSecond) {
  const Second one{.epoch = Epoch(1), .dc = "1", .revision = 5};
  const Second changed{.epoch = Epoch(1), .dc = "1", .revision = 6};
  EXPECT_EQ(DigestWith(7, one), DigestWith(7, one));
  EXPECT_NE(DigestWith(7, one), DigestWith(7, changed));
  EXPECT_NE(DigestWith(DigestWith(0, one), changed), DigestWith(DigestWith(0, changed), one));
}

}  // namespace
}  // namespace carillon
