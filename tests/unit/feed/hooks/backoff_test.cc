#include "feed/hooks/backoff.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

using Failure = HookBackoff::Failure;

// How often a second is tried before it is put off.
int TriesOf(HookBackoff* backoff, std::uint64_t epoch, Failure failure) {
  int tries = 1;
  while (!backoff->HandleFailure(epoch, failure)) ++tries;
  return tries;
}

TEST(HookBackoffTest, TriesOneSecondOftenAndThoseBehindItOnce) {
  HookBackoff backoff;
  EXPECT_EQ(TriesOf(&backoff, 1, Failure::kFailed), 20);
  EXPECT_EQ(TriesOf(&backoff, 2, Failure::kFailed), 1);
  EXPECT_EQ(TriesOf(&backoff, 3, Failure::kRefused), 1);
  EXPECT_EQ(backoff.pause(), HookBackoff::kLongestPause);
  EXPECT_TRUE(backoff.HandleSuccess());
  EXPECT_EQ(backoff.pause(), Duration::zero());
  EXPECT_EQ(TriesOf(&backoff, 4, Failure::kRefused), 3);
}

TEST(HookBackoffTest, OneBadSecondIsNoBrokenProgram) {
  HookBackoff backoff;
  TriesOf(&backoff, 1, Failure::kRefused);
  EXPECT_FALSE(backoff.HandleSuccess());
}

TEST(HookBackoffTest, PutsNothingOffWhileNobodyListens) {
  HookBackoff backoff;
  for (int i = 0; i < 100; ++i) EXPECT_FALSE(backoff.HandleFailure(1, Failure::kAway));
  EXPECT_EQ(backoff.pause(), HookBackoff::kLongestPause);
}

}  // namespace
}  // namespace carillon
