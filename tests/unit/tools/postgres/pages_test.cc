#include "tools/postgres/rows/pages.h"

#include <gtest/gtest.h>

namespace carillon::postgres {
namespace {

// Adds so many rows of each second; returns how many of them were new.
int AddRows(Pages* pages, std::int64_t epoch, int rows) {
  int added = 0;
  for (int i = 0; i < rows; ++i) added += pages->Add(epoch) ? 1 : 0;
  return added;
}

TEST(PagesTest, AskForGroupsAtOnce) {
  Pages pages(Reading::kGroups, 0);
  EXPECT_EQ(pages.Tail(true), "");
  EXPECT_EQ(AddRows(&pages, 7, 5000), 5000);
  EXPECT_EQ(pages.held(), 0u);
  EXPECT_FALSE(pages.Finish().has_more);
}

TEST(PagesTest, EndWithAPageThatIsNotFull) {
  Pages pages(Reading::kOldestFirst, 0);
  EXPECT_EQ(pages.Tail(true), " LIMIT 2000");
  AddRows(&pages, 7, 10);
  AddRows(&pages, 8, 10);
  EXPECT_EQ(pages.held(), 10u);
  EXPECT_FALSE(pages.Finish().has_more);
  EXPECT_EQ(pages.held(), 0u);
}

TEST(PagesTest, BeginAnewWithTheSecondThatMayBeCut) {
  Pages pages(Reading::kOldestFirst, 0);
  AddRows(&pages, 7, 1500);
  AddRows(&pages, 8, 500);
  const Pages::End end = pages.Finish();
  EXPECT_EQ(end.drop, 500u);
  EXPECT_TRUE(end.has_more);
  EXPECT_TRUE(end.is_wanted);
  EXPECT_EQ(pages.Tail(true), " AND epoch >= 8 LIMIT 16000");
  EXPECT_EQ(pages.Tail(false), " WHERE epoch >= 8 LIMIT 16000");
  EXPECT_EQ(AddRows(&pages, 8, 600), 600);
}

TEST(PagesTest, GrowUntilASecondFits) {
  Pages pages(Reading::kNewestFirst, 0);
  AddRows(&pages, 7, 2000);
  EXPECT_EQ(pages.Finish().drop, 2000u);
  EXPECT_EQ(pages.Tail(true), " AND epoch <= 7 ORDER BY time DESC LIMIT 16000");
  for (const int rows : {16'000, 128'000}) {
    AddRows(&pages, 7, rows);
    EXPECT_FALSE(pages.Finish().is_stuck);
  }
  AddRows(&pages, 7, 1'000'000);
  EXPECT_TRUE(pages.Finish().is_stuck);
}

TEST(PagesTest, GiveOutAllThatWasWantedAndGoOnBehindIt) {
  Pages pages(Reading::kNewestFirst, 10);
  EXPECT_EQ(pages.Tail(true), " ORDER BY time DESC LIMIT 10");
  AddRows(&pages, 9, 7);
  AddRows(&pages, 8, 3);
  const Pages::End end = pages.Finish();
  EXPECT_EQ(end.drop, 0u);
  EXPECT_TRUE(end.has_more);
  EXPECT_FALSE(end.is_wanted);
  EXPECT_EQ(pages.Tail(true), " AND epoch <= 8 ORDER BY time DESC LIMIT 2000");
  EXPECT_EQ(AddRows(&pages, 8, 5), 2);  // three of them are known
  EXPECT_EQ(AddRows(&pages, 7, 5), 5);
}

}  // namespace
}  // namespace carillon::postgres
