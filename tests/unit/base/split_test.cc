#include "base/text/split.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

TEST(SplitTest, TakesEmptyLinesAndALastLineWithoutNewline) {
  std::string_view text = "a\r\n\nb";
  EXPECT_EQ(TakeLine(&text), "a\r");
  EXPECT_EQ(TakeLine(&text), "");
  EXPECT_EQ(TakeLine(&text), "b");
  EXPECT_EQ(text, "");
  EXPECT_EQ(TakeLine(&text), "");
}

TEST(SplitTest, RemovesATrailingSeparator) {
  std::string_view text = "a,";
  EXPECT_EQ(TakeUntil(&text, ','), "a");
  EXPECT_EQ(text, "");
}

TEST(SplitTest, TrimsOnlyTheEnds) {
  EXPECT_EQ(TrimAny(" \ta b\t\n ", " \t"), "a b\t\n");
  EXPECT_EQ(TrimAny("  ", " "), "");
}

}  // namespace
}  // namespace carillon
