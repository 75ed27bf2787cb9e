#include "feed/services/graphite/protocol.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

const std::vector<GraphitePoint> kPoints = {{"shop.home.n", 1766544000, 1.5}};

TEST(GraphiteTest, WritesLines) {
  EXPECT_EQ(GraphitePlain(kPoints), "shop.home.n 1.5 1766544000\n");
}

TEST(GraphiteTest, NamesHoldNoSigns) {
  EXPECT_EQ(GraphiteName("a.b c/d*{e}\n"), "a_b_c_d__e__");
  EXPECT_EQ(GraphiteName("grün-1_x"), "grün-1_x");
  EXPECT_EQ(GraphiteName(""), "_");
  EXPECT_EQ(GraphiteName("山田\u3000太郎\u00a01\u202fAM"), "山田_太郎_1_AM");
}

TEST(GraphiteTest, LongNamesAreCutAndStayApart) {
  std::string text;
  for (int i = 0; i < 9000; ++i) text += "ü";
  const std::string name = GraphiteName(text);
  EXPECT_EQ(name.size(), kMostNameBytes - 1);
  EXPECT_TRUE(name.starts_with(text.substr(0, 182) + "-"));
  EXPECT_NE(name, GraphiteName(text + "x"));
}

// What pickle.dumps([("shop.home.n", (1766544000, 1.5))], 2) is read from, without its memos.
TEST(GraphiteTest, WritesPickle) {
  const std::string message = GraphitePickle(kPoints);
  ASSERT_EQ(message.size(), 4u + 4 + 5 + 11 + 5 + 9 + 2 + 2);
  EXPECT_EQ(message.substr(0, 4), std::string("\0\0\0\x26", 4));
  EXPECT_EQ(message.substr(4, 5), "\x80\x02](X");
  EXPECT_EQ(message.substr(message.size() - 4),
            "\x86\x86"
            "e.");
}

TEST(GraphiteTest, FillsMessagesOfPickle) {
  const std::vector<GraphitePoint> points(100'000, kPoints[0]);
  const std::string messages = GraphitePickle(points);
  std::size_t at = 0, count = 0;
  for (; at < messages.size(); ++count) {
    std::size_t size = 0;
    for (int i = 0; i < 4; ++i) size = size << 8 | static_cast<unsigned char>(messages[at + i]);
    EXPECT_LE(size, kMaxPickleBytes);
    at += 4 + size;
  }
  EXPECT_EQ(at, messages.size());
  EXPECT_EQ(count, 4u);  // 32 bytes a point
}

}  // namespace
}  // namespace carillon
