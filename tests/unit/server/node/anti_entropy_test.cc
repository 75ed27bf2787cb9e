// When a difference of digests makes a node list an hour.
#include "server/node/repair/sync_target.h"
#include "tests/unit/server/node/three_nodes_fixture.h"

namespace carillon {
namespace {

class AntiEntropyTest : public ThreeNodesFixture {
 protected:
  static constexpr std::uint64_t kHour = kNow / 3600;
  static constexpr std::uint64_t kLarge = SyncTarget::kLargeHour;

  AntiEntropyTest() {
    Start();
    FindNothingForeign();
  }

  // Answers every comparison that is under way, and returns how many hours are then listed.
  std::size_t Compare(std::uint64_t hour, std::uint64_t theirs, std::uint64_t ours) {
    const auto lines = [hour](std::uint64_t count) {
      return std::vector<DigestLine>{{.bucket = "events", .hour = hour, .count = count, .sum = {}}};
    };
    const auto own = Take<ListDigests>();
    const auto asked = TakeAsked<SyncDigests>();
    EXPECT_FALSE(asked.empty());
    for (const ListDigests& one : own) {
      Step(DigestsDone{
          .operation = one.operation, .status = OkStatus(), .lines = lines(ours), .damaged = {}});
    }
    for (const AskPeer& one : asked) Reply(one, DigestsReply{.lines = lines(theirs)});
    return Take<ListEntries>().size();
  }
  void Repair() {
    Step(RepairInput{.request = RequestId(7)});
    Pass(std::chrono::milliseconds(2));
  }
  void Pause() { Pass(SyncTarget::kCompareAgainAfter); }
};

TEST_F(AntiEntropyTest, ASmallHourIsListedAtOnce) {
  Repair();
  EXPECT_GT(Compare(kHour, 11, 10), 0U);
}

TEST_F(AntiEntropyTest, ALargeHourIsNotListedForAPutUnderWay) {
  Repair();
  EXPECT_EQ(Compare(kHour, kLarge + 1, kLarge), 0U);
  Pause();
  EXPECT_EQ(Compare(kHour, kLarge + 2, kLarge + 1), 0U) << "it has what the other had before";
  Pass(std::chrono::milliseconds(2));
  EXPECT_FALSE(TakeAsked<SyncDigests>().empty()) << "the next pulls begin without a pause";
}

TEST_F(AntiEntropyTest, ALargeHourIsListedWhenItsDifferenceStays) {
  Repair();
  EXPECT_EQ(Compare(kHour, kLarge + 1, kLarge), 0U);
  Pause();
  EXPECT_GT(Compare(kHour, kLarge + 1, kLarge), 0U);
}

TEST_F(AntiEntropyTest, WritesThatNeverEndDoNotHideAGap) {
  Repair();
  std::uint64_t count = kLarge;
  for (int i = 1; i < SyncTarget::kMaxComparisons; ++i, count += 10) {
    EXPECT_EQ(Compare(kHour, count + 1, count), 0U);
    Pause();
  }
  EXPECT_GT(Compare(kHour, count + 1, count), 0U);
}

TEST_F(AntiEntropyTest, AnExpiringHourIsListedOnRequest) {
  const std::uint64_t oldest = kHour - (std::uint64_t{8} * 24);
  Repair();
  EXPECT_EQ(Compare(oldest, kLarge + 1, kLarge), 0U);
  Pause();
  EXPECT_GT(Compare(oldest, kLarge + 1, kLarge), 0U);
}

TEST_F(AntiEntropyTest, AnExpiringHourIsLeftOutOfMostRounds) {
  const std::uint64_t oldest = kHour - (std::uint64_t{8} * 24);
  while (std::ranges::none_of(
      effects_, [](const Effect& effect) { return std::holds_alternative<ListDigests>(effect); })) {
    for (const AskPeer& echo : TakeAsked<EchoRequest>()) {
      Reply(echo, EchoReply{.payload = AnswerEcho(std::get<EchoRequest>(echo.message).payload,
                                                  time_.wall)});
    }
    ASSERT_LT(time_.now, Instant(std::chrono::minutes(2))) << "no round begins";
    Pass(std::chrono::milliseconds(100));
  }
  EXPECT_EQ(Compare(oldest, kLarge + 1, kLarge), 0U);
  Pass(std::chrono::milliseconds(2));
  EXPECT_FALSE(TakeAsked<SyncDigests>().empty()) << "the next pulls begin without a pause";
}

}  // namespace
}  // namespace carillon
