#include "base/model/event_origin.h"

#include <limits>

#include <gtest/gtest.h>

namespace carillon {
namespace {

// Stored numbers: another one would make the next load of a file store it twice.
TEST(EventOriginTest, NumbersStayAsTheyWere) {
  EXPECT_EQ(ChunkNumberOf({.source = 7, .record = 0}, "{}\n"), 5331821120u);
  EXPECT_EQ(ChunkNumberOf({.source = 7, .record = 41}, "{\"a\":1}\n{}\n"), 93508788098u);
}

TEST(EventOriginTest, ANumberFollowsFromSourcePlaceAndLines) {
  const std::uint64_t number = ChunkNumberOf({.source = 7, .record = 5}, "{}\n");
  EXPECT_EQ(number, ChunkNumberOf({.source = 7, .record = 5}, "{}\n"));
  EXPECT_NE(number, ChunkNumberOf({.source = 8, .record = 5}, "{}\n"));
  EXPECT_NE(number, ChunkNumberOf({.source = 7, .record = 6}, "{}\n"));
  EXPECT_NE(number, ChunkNumberOf({.source = 7, .record = 5}, "{ }\n"));
}

TEST(EventOriginTest, NumbersGrowWithThePlace) {
  std::uint64_t last = 0;
  for (const std::uint64_t record : {0ull, 1ull, 2ull, 1000ull, 4'000'000'000ull}) {
    const std::uint64_t number = ChunkNumberOf({.source = 1, .record = record}, "{}\n");
    EXPECT_GT(number, last);
    EXPECT_EQ(PlaceOfNumber(number), PlaceInNumber(record));
    EXPECT_GT(number >> 32, 0u) << "as if it had no writer";
    last = number;
  }
  const EventOrigin far{.source = 1, .record = std::numeric_limits<std::uint64_t>::max()};
  EXPECT_EQ(ChunkNumberOf(far, "{}\n") >> 63, 0u);
}

TEST(EventOriginTest, AfterARemovalTheSameLinesHaveANextNumberAtTheSamePlace) {
  const EventOrigin first{.source = 7, .record = 5};
  const std::uint64_t number = ChunkNumberOf(first, "{}\n");
  const std::uint64_t next = NextChunkNumber(number);
  EXPECT_NE(next, number);
  EXPECT_NE(NextChunkNumber(next), number);
  EXPECT_EQ(PlaceOfNumber(next), PlaceOfNumber(number));
  for (const std::uint64_t one : {number, next, NextChunkNumber(next)}) {
    EXPECT_TRUE(IsChunkNumberOf(one, first, "{}\n"));
    EXPECT_FALSE(IsChunkNumberOf(one, first, "{ }\n"));
  }
  EXPECT_FALSE(IsChunkNumberOf(number + 1, first, "{}\n"));
}

}  // namespace
}  // namespace carillon
