// Chunks that are removed: they stay so, whatever comes, and their space is back.
#include <gmock/gmock.h>

#include <filesystem>

#include "base/model/event_origin.h"
#include "storage/check.h"
#include "tests/unit/storage/store_fixture.h"

namespace carillon {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class StoreRemovalTest : public StoreFixture {
 protected:
  StoreRemovalTest() { Open(); }

  static ChunkWrite Removal(std::uint64_t number, std::uint64_t ttl_seconds = 8 * 86400) {
    return TestChunk(number, "", Epoch(kTestNow), ttl_seconds);
  }
  static CommitWrite RemovalLineOf(const ChunkWrite& chunk) {
    CommitWrite write = TestCommit({chunk});
    write.commit.chunks = {RemovalLine(chunk.key)};
    return write;
  }
  bool IsRemoved(const ChunkWrite& chunk) const {
    const auto read = store_->ReadChunk(carillon::RefOf(chunk));
    return read.ok() && read->value.size() == 0;
  }
  void RebuildIndex() {
    ASSERT_TRUE(store_->Close().ok());
    store_.reset();
    ASSERT_TRUE(options_.indexes->Destroy(options_.directories[0] + "/index").ok());
    Open();
  }
  std::vector<ChunkKey> Lines() {
    std::vector<ChunkKey> keys;
    for (const Second& second : ScanAll().seconds) {
      for (const ChunkInfo& chunk : second.chunks) keys.push_back(chunk.key);
    }
    return keys;
  }
};
INSTANTIATE_TEST_SUITE_P(, StoreRemovalTest, testing::Values(Ground::kSimulated, Ground::kMachine),
                         GroundName);

TEST_P(StoreRemovalTest, ARemovalWinsAgainstAllBytesForGood) {
  const ChunkWrite chunk = TestChunk(1, "value");
  ASSERT_TRUE(Put(chunk).status.ok());
  const WriteOutcome removed = Put(Removal(1));
  EXPECT_TRUE(removed.status.ok() && !removed.already_stored);
  EXPECT_TRUE(Put(Removal(1)).already_stored);
  ChunkWrite other = TestChunk(1, "other");
  other.replaces = true;
  for (int life = 0; life < 3; ++life) {
    EXPECT_TRUE(IsRemoved(chunk));
    EXPECT_EQ(Put(chunk).status.code(), StatusCode::kAlreadyExists);
    EXPECT_EQ(Put(other).status.code(), StatusCode::kAlreadyExists);
    EXPECT_EQ((*store_->StatChunks({carillon::RefOf(chunk)}))[0]->value_bytes, 0u);
    life == 0 ? Reopen() : RebuildIndex();
  }
}

TEST_P(StoreRemovalTest, WhatWasNeverHereIsRemovedToo) {
  ASSERT_TRUE(Put(Removal(1)).status.ok());
  EXPECT_EQ(Put(TestChunk(1, "late")).status.code(), StatusCode::kAlreadyExists);
}

// As two clients of version 0.2 that delete from one chunk.
TEST_P(StoreRemovalTest, ASecondRemainderOfAChunkIsRefused) {
  const ChunkWrite chunk = TestChunk(1, "all");
  const auto replace = [&](std::uint64_t number) {
    std::vector<WriteRequest> requests(1);
    requests[0].commit = TestCommit({TestChunk(number, "some")});
    requests[0].commit->commit.chunks.push_back(RemovalLine(chunk.key));
    return store_->Write(0, requests)[0].status.code();
  };
  const std::uint64_t next = NextChunkNumber(chunk.key.number);
  EXPECT_EQ(replace(next), StatusCode::kOk);
  EXPECT_EQ(replace(next), StatusCode::kOk);
  EXPECT_EQ(replace(NextChunkNumber(next)), StatusCode::kAlreadyExists);
}

TEST_P(StoreRemovalTest, InOneBatchTheRemovalWins) {
  std::vector<WriteRequest> requests(3);
  requests[0].chunk = TestChunk(1, Bytes(20'000, 'x'));
  requests[1].chunk = Removal(1);
  requests[2].chunk = TestChunk(1, "other");
  const auto outcomes = store_->Write(0, requests);
  EXPECT_TRUE(outcomes[0].status.ok() && outcomes[1].status.ok());
  EXPECT_EQ(outcomes[2].status.code(), StatusCode::kAlreadyExists);
  EXPECT_TRUE(IsRemoved(*requests[0].chunk));
}

TEST_P(StoreRemovalTest, ItsSpaceIsBackAndTheHoleIsNoDamage) {
  for (std::uint64_t i = 0; i < 8; ++i) {
    ASSERT_TRUE(Put(TestChunk(i, Bytes(20'000, static_cast<char>('a' + i)))).status.ok());
  }
  const std::uint64_t before = store_->stats().punched_bytes;
  for (std::uint64_t i = 0; i < 8; i += 2) ASSERT_TRUE(Put(Removal(i)).status.ok());
  EXPECT_GE(store_->stats().punched_bytes - before, 4u * 12'000);
  EXPECT_THAT(store_->stats().removed_chunks,
              ::testing::ElementsAre(::testing::Pair(Removal(0).bucket, 4u)));
  for (int life = 0; life < 2; ++life) {
    ASSERT_TRUE(store_->Scrub(0, std::uint64_t{1} << 30).ok());
    EXPECT_EQ(store_->stats().records_quarantined, 0u);
    EXPECT_THAT(store_->Losses(), IsEmpty());
    for (std::uint64_t i = 0; i < 8; ++i) EXPECT_EQ(IsRemoved(Removal(i)), i % 2 == 0);
    ASSERT_TRUE(store_->Close().ok());
    store_.reset();
    const auto report = CheckDirectory(options_.files, options_.indexes, options_.directories[0],
                                       [](std::uint64_t, std::uint64_t) {});
    ASSERT_TRUE(report.ok()) << ToString(report.status());
    for (const auto& finding : report->findings) {  // a simulated index is not in the directory
      EXPECT_THAT(finding.what, ::testing::HasSubstr("the next start rebuilds it"));
    }
    Open();
    RebuildIndex();
  }
}

// Where a chunk was stored for longer than its bucket keeps things now.
TEST_P(StoreRemovalTest, ARemovalOutlivesWhatItRemoves) {
  const ChunkWrite chunk = TestChunk(1, "value", Epoch(kTestNow), /*ttl_seconds=*/0);
  ASSERT_TRUE(Put(chunk).status.ok() && Commit(TestCommit({chunk})).status.ok());
  ChunkWrite short_lived = Removal(1, 3600);
  CommitWrite line = RemovalLineOf(chunk);
  line.ttl_seconds = 3600;
  ASSERT_TRUE(Put(short_lived).status.ok() && Commit(line).status.ok());
  clock_.Advance(86400 * 30);
  Upkeep();
  EXPECT_TRUE(IsRemoved(chunk));
  EXPECT_THAT(Lines(), ElementsAre(chunk.key, RemovalOf(chunk.key)));
}

TEST_P(StoreRemovalTest, AManifestKeepsRemovalsAndRefusesWhatTheyName) {
  const ChunkWrite chunk = TestChunk(1, "value");
  ASSERT_TRUE(Commit(TestCommit({chunk})).status.ok());
  EXPECT_TRUE(Commit(TestCommit({chunk})).already_stored);
  ASSERT_TRUE(Commit(RemovalLineOf(chunk)).status.ok());
  EXPECT_TRUE(Commit(RemovalLineOf(chunk)).already_stored);
  for (int life = 0; life < 3; ++life) {
    EXPECT_EQ(Commit(TestCommit({chunk})).status.code(), StatusCode::kAlreadyExists);
    EXPECT_THAT(Lines(), ElementsAre(chunk.key, RemovalOf(chunk.key)));
    life == 0 ? Reopen() : RebuildIndex();
  }
}

TEST_P(StoreRemovalTest, WhatAnotherHomeHasOfARemovedChunkIsKept) {
  const ChunkWrite chunk = TestChunk(1, "value");
  ASSERT_TRUE(Commit(RemovalLineOf(chunk)).status.ok());
  CommitWrite pulled = TestCommit({chunk});
  EXPECT_EQ(Commit(pulled).status.code(), StatusCode::kAlreadyExists);
  pulled.merges = true;
  EXPECT_TRUE(Commit(pulled).status.ok());
  EXPECT_THAT(Lines(), ElementsAre(chunk.key, RemovalOf(chunk.key)));
}

TEST_P(StoreRemovalTest, RemovalsOfManifestsAreOpenUntilTheyAreClosed) {
  const ChunkWrite first = TestChunk(1, "a"), second = TestChunk(2, "b");
  ASSERT_TRUE(Commit(RemovalLineOf(first)).status.ok());
  ASSERT_TRUE(Commit(RemovalLineOf(second)).status.ok());
  const OpenRemoval one{"events", first.key}, two{"events", second.key};
  EXPECT_THAT(*store_->OpenRemovals({}, 10), ElementsAre(one, two));
  EXPECT_THAT(*store_->OpenRemovals({}, 1), ElementsAre(one));
  EXPECT_THAT(*store_->OpenRemovals({{one}}, 10), ElementsAre(two));
  Reopen();
  EXPECT_THAT(*store_->OpenRemovals({}, 10), ElementsAre(two));
  RebuildIndex();  // a repeat does no harm
  EXPECT_THAT(*store_->OpenRemovals({}, 10), ElementsAre(one, two));
}

}  // namespace
}  // namespace carillon
