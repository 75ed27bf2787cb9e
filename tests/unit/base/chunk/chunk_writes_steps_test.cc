// The orders of callers that put and commit in separate requests.

#include <gmock/gmock.h>

#include "base/chunk/chunk_writes.h"
#include "base/model/event_origin.h"
#include "tests/unit/base/chunk/model_bucket.h"

namespace carillon {
namespace {

class ChunkWritesStepsTest : public ::testing::Test {
 protected:
  static ChunkToWrite Chunk(std::uint64_t number, const Bytes& lines = "{}\n") {
    return MakeChunkToWrite(
        {.epoch = Epoch(9), .dc = "1", .cell = "c", .type = "WEB", .number = number},
        SharedBytes(EncodeChunkValue(lines)), 1, lines.size());
  }
  static ChunkWrites::Order Put(ChunkWrites::Keys keys, const ChunkToWrite& chunk) {
    return {.bucket = "events", .chunks = {chunk}, .keys = keys, .commits = false};
  }
  void Store(const ChunkToWrite& chunk) { bucket_.values[chunk.info.key] = chunk.value; }

  // Runs the order as a user who may only write.
  StatusOr<ChunkWrites::Outcome> RunBlind(ChunkWrites::Order order) {
    ChunkWrites writes(std::move(order));
    for (auto calls = writes.NextRound(); !calls.empty(); calls = writes.NextRound()) {
      ChunkWrites::Result result{.status = MakeStatus(StatusCode::kPermissionDenied, "no")};
      if (const auto* put = std::get_if<ChunkWrites::Put>(&calls.front()))
        result = bucket_.Do(*put);
      if (const auto* commit = std::get_if<Commit>(&calls.front())) result = bucket_.Do(*commit);
      RETURN_IF_ERROR(writes.Handle({result}, /*may_wait=*/false).status());
    }
    return writes.outcome();
  }

  ModelBucket bucket_;
};

TEST_F(ChunkWritesStepsTest, APutWithoutACommitReturnsWhatToCommit) {
  const auto outcome = bucket_.Run(Put(ChunkWrites::Keys::kFixed, Chunk(1)));
  ASSERT_EQ(outcome.status(), OkStatus());
  EXPECT_THAT(outcome->stored, ::testing::ElementsAre(Chunk(1).info));
  EXPECT_EQ(bucket_.Run(Put(ChunkWrites::Keys::kFixed, Chunk(1, "[]\n"))).status().code(),
            StatusCode::kAlreadyExists);
  EXPECT_TRUE(bucket_.committed.empty());
}

TEST_F(ChunkWritesStepsTest, AUserWhoMayOnlyWriteMovesPastOtherBytes) {
  Store(Chunk(1, "[]\n"));
  for (const auto keys : {ChunkWrites::Keys::kOwn, ChunkWrites::Keys::kRestoring}) {
    const auto outcome = RunBlind(Put(keys, Chunk(1)));
    ASSERT_EQ(outcome.status(), OkStatus());
    EXPECT_THAT(outcome->stored, ::testing::ElementsAre(Chunk(NextChunkNumber(1)).info));
  }
}

TEST_F(ChunkWritesStepsTest, BytesThatNeedARemovedDictionaryLoseNoEvents) {
  Store({Chunk(1).info, SharedBytes(Bytes("unreadable"))});
  ChunkWrites writes(Put(ChunkWrites::Keys::kRestoring, Chunk(1)));
  for (auto calls = writes.NextRound(); !calls.empty(); calls = writes.NextRound()) {
    const auto* put = std::get_if<ChunkWrites::Put>(&calls.front());
    const ChunkWrites::Result result =
        put != nullptr && put->is_rival
            ? ChunkWrites::Result{.status = InvalidArgument("its dictionary was removed")}
            : std::visit([this](const auto& call) { return bucket_.Do(call); }, calls.front());
    ASSERT_EQ(writes.Handle({result}, /*may_wait=*/false).status(), OkStatus());
  }
  EXPECT_THAT(writes.outcome().stored, ::testing::ElementsAre(Chunk(NextChunkNumber(1)).info));
}

TEST_F(ChunkWritesStepsTest, ARemovedChunkCountsAsDeliveredWithoutAList) {
  bucket_.removed.insert(Chunk(1).info.key);
  Store(Chunk(2));
  const auto put = RunBlind(Put(ChunkWrites::Keys::kOwn, Chunk(1)));
  ASSERT_EQ(put.status(), OkStatus());
  EXPECT_TRUE(put->stored.empty());
  EXPECT_EQ(put->deleted_events, 1U);
  const auto commit = RunBlind({.bucket = "events", .stored = {Chunk(1).info, Chunk(2).info}});
  ASSERT_EQ(commit.status(), OkStatus());
  EXPECT_EQ(commit->deleted_events, 1U);
  EXPECT_EQ(bucket_.CommittedLines(), "{}\n");
}

TEST_F(ChunkWritesStepsTest, ACommitTakesOtherBytesOnlyIfTheyHoldItsEvents) {
  Store(Chunk(1));
  ChunkInfo info = Chunk(1).info;
  ++info.value_crc;
  for (const std::uint32_t crc : {0U, LinesCrcOf("[]\n")}) {
    info.lines_crc = crc;
    EXPECT_EQ(bucket_.Run({.bucket = "events", .stored = {info}}).status().code(),
              StatusCode::kFailedPrecondition);
  }
  info.lines_crc = LinesCrcOf("{}\n");
  EXPECT_TRUE(bucket_.Run({.bucket = "events", .stored = {info}}).ok());
  EXPECT_EQ(bucket_.committed.at(info.key), Chunk(1).info);
}

}  // namespace
}  // namespace carillon
