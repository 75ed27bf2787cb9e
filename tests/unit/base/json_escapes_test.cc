#include "base/text/json_escapes.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

std::string WithoutEscapes(std::string_view inside) {
  std::string text;
  AppendUnescaped(inside, &text);
  return text;
}

TEST(JsonEscapesTest, DecodesEveryKindOfEscape) {
  EXPECT_EQ(WithoutEscapes(R"(a\"\\\/\b\f\n\r\tz)"), "a\"\\/\b\f\n\r\tz");
  EXPECT_EQ(WithoutEscapes("\\u00e9\\u20AC"), "\xc3\xa9\xe2\x82\xac");
  EXPECT_EQ(WithoutEscapes("\\ud83d\\ude00"), "\xf0\x9f\x98\x80");
}

TEST(JsonEscapesTest, ReplacesALoneSurrogate) {
  EXPECT_EQ(WithoutEscapes("\\ude00"), "\xef\xbf\xbd");
  EXPECT_EQ(WithoutEscapes("\\ud83d\\u005a"), "\xef\xbf\xbdZ");
}

TEST(JsonEscapesTest, StaysInsideATruncatedText) {
  EXPECT_EQ(WithoutEscapes("\\u12"), "u12");
  EXPECT_EQ(WithoutEscapes("a\\"), "a\\");
}

}  // namespace
}  // namespace carillon
