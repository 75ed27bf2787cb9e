#include "tools/riak/pending_lists.h"

#include <gtest/gtest.h>

#include "tools/riak/known_cells.h"

namespace carillon::riak {
namespace {

TEST(PendingListsTest, AListThatOvertakesAnotherIsSealedAfterIt) {
  PendingLists lists;
  for (const std::uint64_t epoch : {10u, 11u, 12u, 13u}) lists.Begin("1", Epoch(epoch));
  EXPECT_EQ(lists.End("1", Epoch(11), /*owes_seal=*/true), std::nullopt);
  EXPECT_EQ(lists.End("1", Epoch(13), /*owes_seal=*/true), std::nullopt);
  EXPECT_EQ(lists.End("1", Epoch(10), /*owes_seal=*/false), Epoch(11));
  EXPECT_EQ(lists.End("1", Epoch(12), /*owes_seal=*/false), Epoch(13));
}

TEST(PendingListsTest, TheLastListOfASecondSealsIt) {
  PendingLists lists;
  lists.Begin("1", Epoch(10));
  lists.Begin("1", Epoch(10));
  EXPECT_EQ(lists.End("1", Epoch(10), /*owes_seal=*/true), std::nullopt);
  EXPECT_EQ(lists.End("1", Epoch(10), /*owes_seal=*/true), Epoch(10));
}

TEST(PendingListsTest, AListHoldsNoSealOfAnotherWriter) {
  PendingLists lists;
  for (const char* dc : {"a", "c"}) lists.Begin(dc, Epoch(5));
  lists.Begin("b", Epoch(10));
  EXPECT_EQ(lists.End("b", Epoch(10), /*owes_seal=*/true), Epoch(10));
}

TEST(KnownCellsTest, ACellIsNewAgainAfterASilence) {
  KnownCells cells;
  const Instant start{};
  EXPECT_FALSE(cells.IsLive("1", "a", start));
  cells.Note("1", "a", start);
  EXPECT_TRUE(cells.IsLive("1", "a", start));
  EXPECT_FALSE(cells.IsLive("2", "a", start));
  EXPECT_FALSE(cells.IsLive("1", "a", start + KnownCells::kLiveTime));
}

TEST(KnownCellsTest, OnlyOneCellOfADcCanHaveSentAnEmptyList) {
  KnownCells cells;
  const Instant start{};
  EXPECT_EQ(cells.OnlyCell("1", start), std::nullopt);
  cells.Note("1", "a", start);
  cells.Note("2", "b", start);
  EXPECT_EQ(cells.OnlyCell("1", start), "a");
  cells.Note("1", "b", start + KnownCells::kLiveTime);
  EXPECT_EQ(cells.OnlyCell("1", start + KnownCells::kLiveTime), std::nullopt);
  EXPECT_EQ(cells.OnlyCell("1", start + KnownCells::kMemory), "b");
}

}  // namespace
}  // namespace carillon::riak
