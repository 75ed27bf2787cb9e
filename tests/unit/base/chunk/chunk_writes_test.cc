#include "base/chunk/chunk_writes.h"

#include <gmock/gmock.h>
#include <zstd.h>

#include "base/model/retry_hint.h"
#include "tests/unit/base/chunk/model_bucket.h"

namespace carillon {
namespace {

using Keys = ChunkWrites::Keys;
using Result = ChunkWrites::Result;
using std::chrono::milliseconds;

constexpr std::uint64_t kLargeNumber = std::uint64_t{1} << 32;

// `level` stands for the version of zstd.
ChunkToWrite ChunkOf(std::uint64_t second, std::uint64_t number, const Bytes& lines,
                     int level = kChunkLevel) {
  Bytes value(ZSTD_compressBound(lines.size()), '\0');
  value.resize(ZSTD_compress(value.data(), value.size(), lines.data(), lines.size(), level));
  return MakeChunkToWrite(
      {.epoch = Epoch(second), .dc = "1", .cell = "c", .type = "WEB", .number = number},
      SharedBytes(std::move(value)), std::ranges::count(lines, '\n'), lines.size());
}

// Two chunks for each second.
ChunkWrites::Order OrderOfSeconds(int seconds, int level = kChunkLevel) {
  ChunkWrites::Order order{.bucket = "events"};
  for (int i = 0; i < 2 * seconds; ++i) {
    Bytes lines;
    for (int n = 0; n < 40; ++n) lines += fmt::format("{{\"chunk\":{},\"n\":{}}}\n", i, n);
    order.chunks.push_back(ChunkOf(i / 2, kLargeNumber * (1 + (i % 2)), lines, level));
  }
  return order;
}

ChunkWrites::Order OrderOfOne(Keys keys, std::uint64_t number = 0, const Bytes& lines = "{}\n") {
  return {.bucket = "events", .chunks = {ChunkOf(9, number, lines)}, .keys = keys};
}

StatusOr<Duration> Answer(ChunkWrites* writes, const Result& result, bool may_wait = true) {
  EXPECT_EQ(writes->NextRound().size(), 1);
  return writes->Handle({result}, may_wait);
}

// The code after the last result.
StatusCode OutcomeOfBlob(const std::vector<Result>& results) {
  ChunkWrites writes(OrderOfOne(Keys::kFixed));
  Status status;
  for (const Result& result : results) {
    EXPECT_EQ(status, OkStatus());
    status = Answer(&writes, result, false).status();
  }
  return status.code();
}

TEST(ChunkWritesTest, AfterRepeatsEachChunkWasCommittedOnceAndNoDeletionIsUndone) {
  const ChunkWrites::Order versions[] = {OrderOfSeconds(3), OrderOfSeconds(3, -5)};
  ASSERT_NE(versions[0].chunks[0].value.view(), versions[1].chunks[0].value.view());
  ModelBucket clean;
  ASSERT_TRUE(clean.Run(versions[0]).ok());
  for (std::uint64_t seed = 0; seed < 500; ++seed) {
    Random random(seed);
    ModelBucket bucket;
    for (int successes = 0; successes < 2;) {
      ChunkWrites writes(versions[random.Below(2)]);
      std::optional<Status> end;
      while (!(end = bucket.Step(&writes, &random))) {
        if (bucket.values.empty() || !random.OneIn(4)) continue;
        // A deletion also takes chunks that are not committed.
        const auto taken = static_cast<std::ptrdiff_t>(random.Below(bucket.values.size()));
        bucket.removed.insert(std::next(bucket.values.begin(), taken)->first);
      }
      ASSERT_TRUE(end->ok() || end->code() == StatusCode::kUnavailable) << ToString(*end);
      if (!end->ok()) continue;
      ++successes;
      ASSERT_EQ(bucket.CommittedLines(), clean.CommittedLines()) << "seed " << seed;
    }
  }
}

TEST(ChunkWritesTest, StoresAllChunksBeforeTheFirstCommitInRoundsOfLimitedSize) {
  ChunkWrites writes(OrderOfSeconds(150));
  std::vector<std::pair<bool, std::size_t>> rounds;
  for (auto calls = writes.NextRound(); !calls.empty(); calls = writes.NextRound()) {
    rounds.emplace_back(std::holds_alternative<Commit>(calls.front()), calls.size());
    ASSERT_TRUE(writes.Handle(std::vector<Result>(calls.size()), false).ok());
  }
  EXPECT_EQ(rounds,
            (decltype(rounds){{false, 128}, {false, 128}, {false, 44}, {true, 128}, {true, 22}}));
}

TEST(ChunkWritesTest, WaitsForAQuotaOnlyOnceAChunkIsStored) {
  const Result busy{.status = WithRetryHint(ResourceExhausted("quota"), milliseconds(400))};
  const Result full{.status = ResourceExhausted("the disk is full")};
  const auto outcome = [](const std::vector<Result>& results, bool may_wait) {
    ChunkWrites writes(OrderOfSeconds(1));
    writes.NextRound();
    return writes.Handle(results, may_wait);
  };
  EXPECT_EQ(outcome({busy, {}}, true).value_or(Duration()), milliseconds(400));
  EXPECT_EQ(outcome({busy, {}}, false).status(), busy.status);
  EXPECT_EQ(outcome({busy, busy}, true).status(), busy.status);
  EXPECT_EQ(outcome({{}, full}, true).status(), full.status);
}

TEST(ChunkWritesTest, ThePolicyDecidesAboutOtherEventsAndARemovedKey) {
  for (const bool is_removed : {false, true}) {
    for (const Keys keys : {Keys::kFixed, Keys::kMovable, Keys::kRestoring}) {
      ModelBucket bucket;
      ASSERT_TRUE(bucket.Run(OrderOfOne(keys, 0, "{\"rival\":1}\n")).ok());
      if (is_removed) bucket.removed.insert(bucket.values.begin()->first);
      for (int repeat = 0; repeat < 2; ++repeat) {
        EXPECT_EQ(bucket.Run(OrderOfOne(keys)).status().code(),
                  keys == Keys::kFixed ? StatusCode::kAlreadyExists : StatusCode::kOk);
      }
      const bool moves = keys == Keys::kRestoring || (keys == Keys::kMovable && !is_removed);
      EXPECT_EQ(bucket.committed.size(), moves ? 2 : 1);
    }
  }
}

TEST(ChunkWritesTest, SealsWithItsCommitAndAlsoIfTheChunkWasDeleted) {
  ChunkWrites::Order order = OrderOfOne(Keys::kFixed);
  order.last = {.epoch = Epoch(9), .dc = "1", .seal = SealOf("web7", Epoch(9))};
  ChunkWrites writes(order);
  ASSERT_TRUE(Answer(&writes, {}).ok());
  const Commit commit = std::get<Commit>(writes.NextRound().at(0));
  EXPECT_TRUE(commit.chunks.size() == 1 && commit.seal == order.last.seal);

  ModelBucket bucket;
  EXPECT_TRUE(bucket.Run(order)->has_new_chunks);
  EXPECT_FALSE(bucket.Run(order)->has_new_chunks);
  bucket.removed.insert(bucket.values.begin()->first);
  EXPECT_EQ(bucket.Run(order)->deleted_events, 1);
  EXPECT_EQ(bucket.seals, 3);
}

TEST(ChunkWritesTest, OneCopyOfARivalIsNoConflictUntilItsPutSucceeds) {
  const Result refused{.status = AlreadyExists("other bytes")};
  const Result unlisted{.page = {.partial = true}};
  const Result differs{.status = FailedPrecondition("differs")};
  const Result rival{.value = SharedBytes(EncodeChunkValue("{\"rival\":1}\n"))};
  EXPECT_EQ(OutcomeOfBlob({refused, unlisted, differs, rival, {}}), StatusCode::kAlreadyExists);
  EXPECT_EQ(OutcomeOfBlob({refused, unlisted, differs, rival, refused}), StatusCode::kUnavailable);
}

TEST(ChunkWritesTest, ANewChunkSharesOneCommitAndCommitsAloneIfThatFails) {
  ChunkWrites repeat(OrderOfOne(Keys::kFixed));
  ASSERT_TRUE(Answer(&repeat, {.already_stored = true}).ok());
  EXPECT_FALSE(repeat.CommitToShare());

  for (const bool is_committed : {true, false}) {
    ChunkWrites writes(OrderOfOne(Keys::kFixed));
    EXPECT_FALSE(writes.CommitToShare());
    ASSERT_TRUE(Answer(&writes, {}).ok());
    ASSERT_TRUE(writes.CommitToShare());
    writes.HandleShared(is_committed);
    EXPECT_FALSE(writes.CommitToShare());
    // The failed commit has stored it.
    ASSERT_TRUE(is_committed || Answer(&writes, {.already_stored = true}).ok());
    EXPECT_TRUE(writes.NextRound().empty());
    EXPECT_TRUE(writes.outcome().has_new_chunks);
  }
}

TEST(ChunkWritesTest, APartialListDoesNotShowThatADeletedBlobWasAnotherOne) {
  const Result removed{.status = IsNumberOfRemoved(*ParseChunkKey("9:1:c:WEB::chunk0"))};
  EXPECT_EQ(OutcomeOfBlob({removed, {.page = {.partial = true}}}), StatusCode::kUnavailable);
  EXPECT_EQ(OutcomeOfBlob({removed, {}}), StatusCode::kAlreadyExists);
}

TEST(ChunkWritesTest, ASmallNumberWaitsForItsReplicasAndThenNamesAKeyThatWorks) {
  const Result down{.status = Unavailable("node node3 is down")};
  ChunkWrites writes(OrderOfOne(Keys::kFixed));
  for (const int ms : {250, 500, 1000, 1000}) {
    EXPECT_EQ(Answer(&writes, down).value(), milliseconds(ms));
  }
  const Status refusal = Answer(&writes, down, false).status();
  EXPECT_EQ(refusal.code(), StatusCode::kUnavailable);
  EXPECT_THAT(Message(refusal), testing::HasSubstr("4294967296"));
}

TEST(ChunkWritesTest, OtherRefusalsOfAPutEndOnlyARequestThatHasNotBegun) {
  const Result down{.status = Unavailable("node node3 is down")};
  const Result busy{.status = WithRetryHint(ResourceExhausted("busy"), std::chrono::seconds(1))};
  for (const Result& refusal : {down, busy}) {
    ChunkWrites first(OrderOfOne(Keys::kFixed, kLargeNumber));
    EXPECT_EQ(Answer(&first, refusal).status(), refusal.status);
    ChunkWrites writes(OrderOfOne(Keys::kFixed, kLargeNumber));
    ASSERT_TRUE(Answer(&writes, {}).ok());
    ASSERT_TRUE(Answer(&writes, down).ok());
    EXPECT_TRUE(Answer(&writes, refusal).ok());
    EXPECT_FALSE(Answer(&writes, {.status = ResourceExhausted("the disk is full")}).ok());
  }
}

}  // namespace
}  // namespace carillon
