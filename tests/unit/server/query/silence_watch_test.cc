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

// When the share counts as stalled if `waiting` of five replies report a wait. 0: not in a minute.
int StalledAfterMs(int waiting) {
  SilenceWatch watch(AfterMs(0));
  int replies = 0;
  for (int ms = 0; ms < 60'000; ms += 25) {
    if (watch.StartProbe(AfterMs(ms))) watch.HandleProbeReply(AfterMs(ms), replies++ % 5 < waiting);
    if (watch.IsStalled(AfterMs(ms))) return ms;
  }
  return 0;
}

TEST(SilenceWatchTest, CallsAShareStalledOnlyIfItMostlyWaitsForTheDisk) {
  EXPECT_NEAR(StalledAfterMs(5), 1500, 500);
  EXPECT_NEAR(StalledAfterMs(3), 3000, 2000);
  EXPECT_EQ(StalledAfterMs(1), 0);
}

TEST(SilenceWatchTest, TakesNoSuspensionForAStall) {
  SilenceWatch watch(AfterMs(0));
  ASSERT_TRUE(watch.StartProbe(AfterMs(100)));
  watch.HandleProbeReply(AfterMs(600'000), /*waits_for_disk=*/true);
  EXPECT_FALSE(watch.IsStalled(AfterMs(600'000)));
}

}  // namespace
}  // namespace carillon
