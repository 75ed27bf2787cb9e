#include "server/node/membership/inbound_watch.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

TEST(InboundWatchTest, ANodeThatGetsOnlyRepliesIsUnreachable) {
  InboundWatch watch;
  for (int second = 0; second < InboundWatch::kSeconds; ++second) {
    EXPECT_FALSE(watch.is_unreachable());
    watch.HandleReply(Instant(std::chrono::seconds(second)));
  }
  EXPECT_TRUE(watch.is_unreachable());
  watch.HandleInbound();
  EXPECT_FALSE(watch.is_unreachable());
}

TEST(InboundWatchTest, TheRepliesAfterASuspensionCountOnce) {
  InboundWatch watch;
  watch.HandleReply(Instant());
  for (int i = 0; i < 100; ++i) watch.HandleReply(Instant(std::chrono::hours(1)));
  EXPECT_FALSE(watch.is_unreachable());
}

}  // namespace
}  // namespace carillon
