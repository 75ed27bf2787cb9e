#include "server/ingest/writer_second.h"

#include <gmock/gmock.h>

#include "tests/unit/base/chunk/model_bucket.h"

namespace carillon {
namespace {

WriterRules RulesOfWeb7(std::uint32_t max_chunk_bytes = 512'000) {
  return {.second = {.writer = "web7", .epoch = Epoch(9)},
          .target = {.bucket = "events", .cell = "web7"},
          .generation = {},
          .max_chunk_bytes = max_chunk_bytes};
}

std::vector<ChunkKey> KeysOfSecond(ByteSpan body, const WriterRules& rules = RulesOfWeb7()) {
  std::vector<ChunkKey> keys;
  for (const ChunkToWrite& chunk : CutWriterSecond(body, {}, rules)->chunks) {
    keys.push_back(chunk.info.key);
  }
  return keys;
}

TEST(WriterSecondTest, SortsEventsByTypeAsTheyAreAndLeavesOutBadLines) {
  const WriterChunks cut =
      CutWriterSecond(
          "{\"type\":\"page view\",\"timestamp\":1}\r\nnot JSON\n{\"n\":1}\n7\n"
          "{\"type\":\"page view\"}",
          {}, RulesOfWeb7())
          .value();
  EXPECT_EQ(cut.counts.accepted, 3);
  EXPECT_THAT(cut.counts.errors, testing::ElementsAre(testing::Field(&PostError::line, 2),
                                                      testing::Field(&PostError::line, 4)));
  ASSERT_EQ(cut.chunks.size(), 2);
  EXPECT_THAT(ToString(cut.chunks[0].info.key), testing::StartsWith("9:1:web7:event::"));
  EXPECT_THAT(ToString(cut.chunks[1].info.key), testing::StartsWith("9:1:web7:page_view::"));
  EXPECT_EQ(DecodeChunkValue(cut.chunks[1].value.view()).value(),
            "{\"type\":\"page view\",\"timestamp\":1}\n{\"type\":\"page view\"}\n");
}

TEST(WriterSecondTest, KeepsAFrameOnlyIfItHoldsExactlyOneChunk) {
  const SharedBytes frame(Bytes("the frame"));
  const auto keeps = [&](ByteSpan body, std::uint32_t limit = 1000) {
    return CutWriterSecond(body, frame, RulesOfWeb7(limit))->chunks.at(0).value.view() ==
           frame.view();
  };
  EXPECT_TRUE(keeps("{\"type\":\"a\"}\n{\"type\":\"a\"}\n"));
  EXPECT_FALSE(keeps("{\"type\":\"a\"}\n{\"type\":\"b\"}\n"));
  EXPECT_FALSE(keeps("{}\nbad\n"));
  EXPECT_FALSE(keeps("{}"));
}

// Nodes of all releases must agree on these numbers.
TEST(WriterSecondTest, KeysFollowFromTheWriterThePartTheGenerationAndTheEvents) {
  const std::vector<ChunkKey> keys = KeysOfSecond("{\"a\":1}\n{\"a\":2}\n");
  EXPECT_EQ(ToString(keys.at(0)), "9:1:web7:event::chunk1183286940363531562");
  EXPECT_EQ(KeysOfSecond("[{\"a\":1}, {\"a\":2}]"), keys);
  EXPECT_NE(KeysOfSecond("{\"a\":2}\n{\"a\":1}\n"), keys);
  WriterRules other = RulesOfWeb7();
  other.second.has_more = true;
  EXPECT_EQ(KeysOfSecond("{\"a\":1}\n{\"a\":2}\n", other), keys);
  other.second.writer = "web8";
  EXPECT_NE(KeysOfSecond("{\"a\":1}\n{\"a\":2}\n", other), keys);
  other = RulesOfWeb7();
  other.generation = StateVersion(5);
  EXPECT_NE(KeysOfSecond("{\"a\":1}\n{\"a\":2}\n", other), keys);
  other = RulesOfWeb7();
  for (ChunkKey last = keys[0]; other.second.part++ < kMaxWriterPart;) {
    const ChunkKey next = KeysOfSecond("{\"a\":1}\n{\"a\":2}\n", other).at(0);
    ASSERT_TRUE(Validate(next).ok() && !IsRemoval(next));
    ASSERT_LT(std::exchange(last, next), next);
  }
}

TEST(WriterSecondTest, RefusesMoreChunksThanOneCommitTakes) {
  Bytes body;
  for (std::size_t i = 0; i <= kMaxChunksPerCommit; ++i)
    body += fmt::format("{{\"type\":{}}}\n", i);
  EXPECT_EQ(CutWriterSecond(body, {}, RulesOfWeb7()).status().code(), StatusCode::kOutOfRange);
}

// The bucket's limit changes between attempts, two run at once, and deletions take chunks.
TEST(WriterSecondTest, RepeatsThatAreCutElsewhereCommitEachEventOnceAndInOrder) {
  Random bytes(1);
  Bytes body;
  for (const char* type : {"a", "b"}) {
    for (int i = 0; i < 50; ++i)
      body += fmt::format("{{\"type\":\"{}\",\"n\":{}}}\n", type, bytes.Below(1ULL << 60));
  }
  std::vector<ChunkWrites::Order> orders;
  for (const std::uint32_t limit : {150, 260, 400, 10'000}) {
    WriterChunks cut = CutWriterSecond(body, {}, RulesOfWeb7(limit)).value();
    ASSERT_EQ(cut.counts.rejected, 0);
    orders.push_back({.bucket = "events", .chunks = cut.chunks, .recut = cut.recut});
  }
  ASSERT_GT(orders[0].chunks.size(), orders[2].chunks.size());
  for (std::uint64_t seed = 0; seed < 300; ++seed) {
    Random random(seed);
    ModelBucket bucket;
    std::optional<ChunkWrites> attempts[2];
    for (int successes = 0; successes < 3;) {
      std::optional<ChunkWrites>& attempt = attempts[random.Below(2)];
      if (!attempt) attempt.emplace(orders[random.Below(orders.size())]);
      const std::optional<Status> end = bucket.Step(&*attempt, &random);
      if (!bucket.values.empty() && seed % 2 == 1 && random.OneIn(6)) {
        const auto taken = static_cast<std::ptrdiff_t>(random.Below(bucket.values.size()));
        bucket.removed.insert(std::next(bucket.values.begin(), taken)->first);
      }
      if (!end) continue;
      attempt.reset();
      ASSERT_TRUE(end->ok() || end->code() == StatusCode::kUnavailable) << ToString(*end);
      if (!end->ok()) continue;
      ++successes;
      ASSERT_EQ(bucket.CommittedLines(), body) << "seed " << seed;
    }
  }
}

}  // namespace
}  // namespace carillon
