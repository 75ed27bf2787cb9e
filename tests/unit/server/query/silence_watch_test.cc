#include "server/query/run/silence_watch.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

Instant AfterMs(int milliseconds) {
  return Instant() + std::chrono::milliseconds(milliseconds);
}

TEST(SilenceWatchTest, SendsNoProbeForAShortShare) {
  SilenceWatch watch(AfterMs(0));
  EXPECT_FALSE(watch.StartProbe(AfterMs(99)));
  EXPECT_FALSE(watch.IsSilent(AfterMs(99)));
}

TEST(SilenceWatchTest, CallsAMemberSilentWhileItsProbeIsOverdue) {
  SilenceWatch watch(AfterMs(0));
  ASSERT_TRUE(watch.StartProbe(AfterMs(100)));
  EXPECT_FALSE(watch.IsSilent(AfterMs(250)));
  EXPECT_TRUE(watch.IsSilent(AfterMs(300)));
  EXPECT_FALSE(watch.StartProbe(AfterMs(300)));
  watch.HandleProbeReply(AfterMs(400));
  EXPECT_FALSE(watch.IsSilent(AfterMs(400)));
}

TEST(SilenceWatchTest, NeverCallsABusyMemberSilent) {
  SilenceWatch watch(AfterMs(0));
  int probes = 0;
  for (int now = 0; now < 60'000; now += 100) {
    if (!watch.StartProbe(AfterMs(now))) continue;
    ++probes;
    now += 140;
    ASSERT_FALSE(watch.IsSilent(AfterMs(now)));
    watch.HandleProbeReply(AfterMs(now));
  }
  EXPECT_GT(probes, 20);
  EXPECT_LT(probes, 40);
}

TEST(SilenceWatchTest, HasMorePatienceWithALongShareUpToALimit) {
  SilenceWatch watch(AfterMs(0));
  ASSERT_TRUE(watch.StartProbe(AfterMs(60'000)));
  EXPECT_FALSE(watch.IsSilent(AfterMs(62'000)));
  EXPECT_TRUE(watch.IsSilent(AfterMs(62'200)));
}

}  // namespace
}  // namespace carillon
