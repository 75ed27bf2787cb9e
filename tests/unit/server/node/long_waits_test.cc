#include <gmock/gmock.h>

#include "server/node/protocol/outbox.h"

namespace carillon {
namespace {

using std::chrono::milliseconds;

constexpr RequestId kRequest(5);

class LongWaitsTest : public testing::Test {
 protected:
  OperationId Begin(RequestId request, std::optional<NodeId> peer, Duration at) {
    return operations_.Begin(request, peer, AskedFor::kOther, start_ + at);
  }
  std::vector<LongWait> WaitsOf(RequestId request, Duration at) const {
    return operations_.LongWaitsOf(request, request, start_ + at);
  }

  const Instant start_{std::chrono::hours(1)};
  const NodeId peer_{Uuid{{1}}};
  Operations operations_;
};

TEST_F(LongWaitsTest, AreThoseUnderWayAndThoseThatAreOver) {
  const OperationId disk = Begin(kRequest, std::nullopt, milliseconds(0));
  Begin(kRequest, peer_, milliseconds(5));
  Begin(RequestId(6), peer_, milliseconds(5));
  operations_.End(disk, start_ + milliseconds(30));
  const std::vector<LongWait> waits = WaitsOf(kRequest, milliseconds(100));
  ASSERT_EQ(waits.size(), 2u);
  EXPECT_EQ(waits[0].peer, std::nullopt);
  EXPECT_EQ(waits[0].ended, start_ + milliseconds(30));
  EXPECT_EQ(waits[1].peer, peer_);
  EXPECT_EQ(waits[1].began, start_ + milliseconds(5));
  EXPECT_EQ(waits[1].ended, std::nullopt);
}

TEST_F(LongWaitsTest, LeaveOutWhatIsQuick) {
  const OperationId quick = Begin(kRequest, peer_, milliseconds(0));
  operations_.End(quick, start_ + milliseconds(9));
  Begin(kRequest, peer_, milliseconds(95));
  EXPECT_TRUE(WaitsOf(kRequest, milliseconds(100)).empty());
}

TEST_F(LongWaitsTest, AreForgottenWhenTheyAreOld) {
  const milliseconds later = std::chrono::minutes(11);
  operations_.End(Begin(RequestId(1), peer_, milliseconds(0)), start_ + milliseconds(20));
  operations_.End(Begin(RequestId(2), peer_, milliseconds(0)), start_ + later);
  EXPECT_TRUE(WaitsOf(RequestId(1), later).empty());
  EXPECT_EQ(WaitsOf(RequestId(2), later).size(), 1u);
}

TEST_F(LongWaitsTest, AreForgottenWhenThereAreTooMany) {
  for (std::size_t i = 0; i <= Operations::kRemembered; ++i) {
    const OperationId slow = Begin(RequestId(i), peer_, milliseconds(0));
    operations_.End(slow, start_ + milliseconds(20));
  }
  EXPECT_TRUE(WaitsOf(RequestId(0), milliseconds(50)).empty());
  EXPECT_EQ(WaitsOf(RequestId(1), milliseconds(50)).size(), 1u);
}

TEST_F(LongWaitsTest, AreAlwaysExactlyTheNewest) {
  for (std::size_t i = 1; i <= 3 * Operations::kRemembered; ++i) {
    operations_.End(Begin(RequestId(i), peer_, milliseconds(0)), start_ + milliseconds(20));
    if (i < Operations::kRemembered || i % 500 != 0) continue;
    const auto waits = operations_.LongWaitsOf(RequestId(0), RequestId(i), start_);
    ASSERT_EQ(waits.size(), Operations::kRemembered);
    ASSERT_EQ(waits.front().request, RequestId(i + 1 - Operations::kRemembered));
    ASSERT_EQ(waits.back().request, RequestId(i));
  }
}

}  // namespace
}  // namespace carillon
