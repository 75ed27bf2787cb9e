#include "server/shell/backfill_gate.h"

#include <gmock/gmock.h>

namespace carillon {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class BackfillGateTest : public testing::Test {
 protected:
  using Gate = BackfillGate<int>;
  static constexpr std::size_t kQuarter = Gate::kWindowBytes / 4;
  Gate gate_;
  const Instant now_{std::chrono::hours(1)};
};

TEST_F(BackfillGateTest, IsNeededOnlyBesideLivePuts) {
  EXPECT_FALSE(gate_.IsNeeded(now_));
  gate_.NoteLivePut(now_);
  EXPECT_TRUE(gate_.IsNeeded(now_));
  EXPECT_FALSE(gate_.IsNeeded(now_ + Gate::kLiveFor));
}

TEST_F(BackfillGateTest, StartsPutsInOrderAsTheWindowEmpties) {
  for (int i = 0; i < 4; ++i) EXPECT_THAT(gate_.Add(i, kQuarter, now_), ElementsAre(i));
  for (int i = 4; i < 8; ++i) EXPECT_THAT(gate_.Add(i, kQuarter, now_), IsEmpty());
  EXPECT_THAT(gate_.Finish(kQuarter, now_), IsEmpty());
  EXPECT_THAT(gate_.Finish(kQuarter, now_), ElementsAre(4, 5));
}

TEST_F(BackfillGateTest, LetsAPutPassBeyondTheLimitsOfWaiting) {
  EXPECT_THAT(gate_.Add(0, 8 * Gate::kWindowBytes, now_), ElementsAre(0));
  EXPECT_THAT(gate_.Add(1, Gate::kMaxWaitingBytes, now_), IsEmpty());
  EXPECT_THAT(gate_.Add(2, 1, now_), ElementsAre(1));
  EXPECT_THAT(gate_.Add(3, 1, now_ + Gate::kLongestWait), ElementsAre(2));
}

}  // namespace
}  // namespace carillon
