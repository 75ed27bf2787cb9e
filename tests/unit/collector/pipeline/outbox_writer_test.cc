#include "collector/pipeline/outbox_writer.h"

#include "tests/unit/collector/pipeline/outbox_fixture.h"

namespace carillon {
namespace {

using std::chrono_literals::operator""s;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

class OutboxWriterTest : public OutboxTest {
 protected:
  void Add(std::uint64_t request) { writer_.Add({ChunkOf(request)}, Instant(7s)); }
  static std::uint64_t NumberOf(const WaitingChunk& chunk) { return chunk.chunk->info.key.number; }

  ChunkNumbers numbers_ = *ChunkNumbers::Open(&files_, "/spool", 5, 1);
  OutboxWriter writer_{outbox_.get(), &numbers_, &clock_};
};

TEST_F(OutboxWriterTest, WritesChunksUnderNumbersOfTheWriter) {
  Add(1);
  Add(2);
  EXPECT_TRUE(writer_.has_chunks());
  const auto written = writer_.Write(false);
  ASSERT_TRUE(written.ok());
  ASSERT_THAT(written->chunks, SizeIs(2));
  EXPECT_EQ(NumberOf(written->chunks[0].waiting) >> 32, 5u);
  EXPECT_EQ(NumberOf(written->chunks[1].waiting), NumberOf(written->chunks[0].waiting) + 1);
  EXPECT_THAT(written->chunks[1].covered, ElementsAre(CoveredEvent{2, 0}));
  EXPECT_EQ(written->chunks[1].commit_at, Instant(7s));
  EXPECT_FALSE(writer_.has_chunks());
  ASSERT_TRUE(Open().ok());
  EXPECT_THAT(recovery_.waiting, SizeIs(2));
}

TEST_F(OutboxWriterTest, DroppedEventsWaitForTheNextChunkUnlessToldOtherwise) {
  writer_.Drop({{3, 1}, {2, 0}});
  EXPECT_THAT(writer_.Write(false)->dropped, IsEmpty());
  EXPECT_TRUE(writer_.has_dropped());
  Add(1);
  EXPECT_THAT(writer_.Write(false)->dropped, ElementsAre(CoveredEvent{2, 0}, CoveredEvent{3, 1}));
  writer_.Drop({{4, 0}});
  EXPECT_THAT(writer_.Write(true)->dropped, ElementsAre(CoveredEvent{4, 0}));
  EXPECT_FALSE(writer_.has_dropped());
  ASSERT_TRUE(Open().ok());
  EXPECT_THAT(recovery_.dropped, SizeIs(3));
}

TEST_F(OutboxWriterTest, WhatCannotBeWrittenIsHeldAndWrittenUnderTheSameNumber) {
  Add(1);
  ASSERT_TRUE(writer_.Write(false).ok());
  Add(2);
  files_.FailCalls(DiskCall::kWrite, 1);
  const auto refused = writer_.Write(false);
  ASSERT_TRUE(refused.ok());
  EXPECT_THAT(refused->chunks, IsEmpty());
  EXPECT_TRUE(writer_.has_chunks());
  EXPECT_EQ(writer_.retry_at(), clock_.Now() + 1s);
  const auto written = writer_.Write(false);
  ASSERT_TRUE(written.ok());
  ASSERT_THAT(written->chunks, SizeIs(1));
  EXPECT_EQ(NumberOf(written->chunks[0].waiting) & 0xffffffff, 1u);
}

TEST_F(OutboxWriterTest, SaysWhenTheOutboxIsBroken) {
  Add(1);
  ASSERT_TRUE(writer_.Write(false).ok());
  Add(2);
  files_.FailCalls(DiskCall::kSync, 1);
  EXPECT_FALSE(writer_.Write(false).ok());
  EXPECT_TRUE(outbox_->broken());
}

TEST_F(OutboxWriterTest, ARenumberedChunkGetsANumberOfAnotherWriter) {
  Add(1);
  const OutboxId id = writer_.Write(false)->chunks[0].waiting.id;
  const auto renumbered = writer_.Renumber(id);
  ASSERT_TRUE(renumbered.ok());
  EXPECT_EQ(renumbered->id, id);
  EXPECT_NE(NumberOf(*renumbered) >> 32, 5u);
  EXPECT_EQ(writer_.renumbered(), 1u);
}

}  // namespace
}  // namespace carillon
