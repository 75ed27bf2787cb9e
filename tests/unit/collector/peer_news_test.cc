#include "collector/peer_news.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

using std::chrono_literals::operator""s;

TEST(PeerNewsTest, SaysOnceThatAPeerFailsAgainEveryMinuteAndThatItIsOver) {
  using Line = PeerNews::Line;
  PeerNews news(2);
  const Instant start = Instant() + 1000s;
  EXPECT_EQ(news.Handle(0, false, start), Line::kNone);
  EXPECT_EQ(news.Handle(0, true, start), Line::kFails);
  EXPECT_EQ(news.Handle(0, true, start + 59s), Line::kNone);
  EXPECT_EQ(news.Handle(1, true, start + 59s), Line::kFails);  // another one
  EXPECT_EQ(news.Handle(0, true, start + 60s), Line::kFails);
  EXPECT_EQ(news.Handle(0, false, start + 61s), Line::kWorksAgain);
  EXPECT_EQ(news.Handle(0, false, start + 62s), Line::kNone);
  EXPECT_EQ(news.Handle(0, true, start + 63s), Line::kFails);
}

}  // namespace
}  // namespace carillon
