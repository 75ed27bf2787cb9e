#include "base/text/text_mark.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

TEST(TextMarkTest, TakesTheMarkOfUtf8OffAndNamesUtf16) {
  EXPECT_EQ(*WithoutMark("\xef\xbb\xbf"
                         "a = 1"),
            "a = 1");
  EXPECT_EQ(*WithoutMark("a = 1"), "a = 1");
  EXPECT_EQ(*WithoutMark(""), "");
  for (const std::string_view text : {std::string_view("\xff\xfe"
                                                       "a\0",
                                                       4),
                                      std::string_view("\xfe\xff\0a", 4)}) {
    EXPECT_EQ(Message(WithoutMark(text).status()),
              "the text is encoded in UTF-16: save it as UTF-8");
  }
}

}  // namespace
}  // namespace carillon
