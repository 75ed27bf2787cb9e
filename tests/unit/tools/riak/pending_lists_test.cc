#include "tools/riak/pending_lists.h"

#include <gtest/gtest.h>

namespace carillon::riak {
namespace {

TEST(PendingListsTest, AListThatOvertakesAnotherIsSealedAfterIt) {
  PendingLists lists;
  for (const std::uint64_t epoch : {10u, 11u, 12u, 13u}) lists.Begin("1", Epoch(epoch));
  EXPECT_TRUE(lists.MaySeal("1", Epoch(10)));
  EXPECT_FALSE(lists.MaySeal("1", Epoch(11)));
  EXPECT_EQ(lists.End("1", Epoch(11), /*owes_seal=*/true), std::nullopt);
  EXPECT_EQ(lists.End("1", Epoch(13), /*owes_seal=*/true), std::nullopt);
  EXPECT_EQ(lists.End("1", Epoch(10), /*owes_seal=*/false), Epoch(11));
  EXPECT_EQ(lists.End("1", Epoch(12), /*owes_seal=*/false), Epoch(13));
}

TEST(PendingListsTest, TheLastListOfASecondSealsIt) {
  PendingLists lists;
  lists.Begin("1", Epoch(10));
  lists.Begin("1", Epoch(10));
  EXPECT_FALSE(lists.MaySeal("1", Epoch(10)));
  EXPECT_EQ(lists.End("1", Epoch(10), /*owes_seal=*/true), std::nullopt);
  EXPECT_EQ(lists.End("1", Epoch(10), /*owes_seal=*/true), Epoch(10));
}

TEST(PendingListsTest, AListHoldsNoSealOfAnotherDc) {
  PendingLists lists;
  for (const char* dc : {"a", "c"}) lists.Begin(dc, Epoch(5));
  lists.Begin("b", Epoch(10));
  EXPECT_TRUE(lists.MaySeal("b", Epoch(10)));
  EXPECT_EQ(lists.End("b", Epoch(10), /*owes_seal=*/true), Epoch(10));
}

}  // namespace
}  // namespace carillon::riak
