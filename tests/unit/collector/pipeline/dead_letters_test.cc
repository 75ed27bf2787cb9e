#include "collector/pipeline/dead_letters.h"

#include "tests/unit/collector/pipeline/outbox_fixture.h"

namespace carillon {
namespace {

class DeadLettersTest : public OutboxTest {
 protected:
  std::unique_ptr<DeadLetters> OpenLetters(std::uint64_t max_bytes = 1 << 20) {
    return *DeadLetters::Open(OptionsOf("dead"), max_bytes);
  }
  // The record as it is in the outbox, with the reason.
  std::vector<std::string> ReasonsOnDisk() {
    std::vector<std::string> reasons;
    const auto log = SpoolLog::Open(OptionsOf("dead"), [&](const SpoolItem& item) {
      const auto letter = DecodeDeadLetter(item.value);
      EXPECT_TRUE(letter.ok() && DecodeOutboxRecord(letter->record).ok());
      reasons.emplace_back(letter->reason);
      return OkStatus();
    });
    EXPECT_TRUE(log.ok());
    return reasons;
  }
};

TEST_F(DeadLettersTest, ABuriedChunkLeavesTheOutbox) {
  auto letters = OpenLetters();
  const OutboxId id = Append(1);
  Append(2);
  ASSERT_TRUE(letters->Bury({id, InvalidArgument("too odd")}, outbox_.get()).ok());
  EXPECT_EQ(outbox_->waiting(), 1u);
  EXPECT_EQ(letters->letters(), 1u);
  EXPECT_EQ(letters->events(), 1u);
  letters.reset();
  EXPECT_THAT(ReasonsOnDisk(), ::testing::ElementsAre(::testing::HasSubstr("too odd")));
}

TEST_F(DeadLettersTest, AChunkForWhichThereIsNoRoomStaysInTheOutbox) {
  const auto letters = OpenLetters(50);
  const OutboxId id = Append(1);
  EXPECT_EQ(letters->Bury({id, InvalidArgument("no")}, outbox_.get()).code(),
            StatusCode::kResourceExhausted);
  EXPECT_EQ(outbox_->waiting(), 1u);
  EXPECT_EQ(letters->letters(), 0u);
}

TEST_F(DeadLettersTest, AChunkThatIsDamagedIsLostAndCounted) {
  const auto letters = OpenLetters();
  const OutboxId id = Append(1);
  files_.FlipBit("/spool/outbox/segments/0000000000000001.seg",
                 8 * (kSegmentHeaderBytes + 48 + 100));
  EXPECT_TRUE(letters->Bury({id, InvalidArgument("no")}, outbox_.get()).ok());
  EXPECT_EQ(outbox_->waiting(), 0u);
  EXPECT_EQ(letters->lost(), 1u);
  EXPECT_EQ(letters->letters(), 0u);
}

}  // namespace
}  // namespace carillon
