#include "server/access/state_check.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

using Verdict = StateCheck::Verdict;
constexpr StateVersion kSaved{7};
constexpr StateVersion kNewer{9};

TEST(StateCheckTest, TheOnlyVoterAsksNobody) {
  EXPECT_EQ(StateCheck(1, /*is_voter=*/true).VerdictOn(kSaved), Verdict::kCurrent);
  EXPECT_EQ(StateCheck(1, /*is_voter=*/false).VerdictOn(kSaved), Verdict::kAsking);
}

TEST(StateCheckTest, AnotherOutdatedVoterIsNoMajorityOfFive) {
  StateCheck check(5, /*is_voter=*/true);
  check.HandleAnswer(kSaved);
  check.HandleAnswer(std::nullopt);
  EXPECT_EQ(check.VerdictOn(kSaved), Verdict::kAsking);
  check.HandleAnswer(kNewer);
  EXPECT_EQ(check.VerdictOn(kSaved), Verdict::kBehind);
  EXPECT_EQ(check.VerdictOn(kNewer), Verdict::kCurrent);
}

TEST(StateCheckTest, WithoutAMajorityANodeStillCatchesUpWithThoseThatAnswer) {
  StateCheck check(4, /*is_voter=*/true);
  check.HandleAnswer(std::nullopt);
  check.HandleAnswer(kNewer);
  check.HandleAnswer(std::nullopt);
  EXPECT_EQ(check.VerdictOn(kSaved), Verdict::kBehind);
  EXPECT_EQ(check.VerdictOn(kNewer), Verdict::kNoMajority);
}

}  // namespace
}  // namespace carillon
