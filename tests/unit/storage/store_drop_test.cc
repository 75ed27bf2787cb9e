// One bucket is dropped from a partition.
#include <gtest/gtest.h>

#include "storage/check.h"
#include "storage/index_key.h"
#include "tests/sim/support/quiet_log.h"
#include "tests/unit/storage/store_fixture.h"

namespace carillon {
namespace {

class StoreDropTest : public StoreFixture {
 protected:
  static constexpr PartitionId kOnly{0};

  static void SetUpTestSuite() { QuietLog(); }

  StoreDropTest() {
    options_.partition_bits = 0;
    Open();
  }

  static ChunkWrite ChunkOf(const std::string& bucket, std::uint64_t number, Bytes value) {
    ChunkWrite write = TestChunk(number, std::move(value));
    write.bucket = bucket;
    write.place = PlaceOnRing(bucket, ToString(write.key), 0);
    return write;
  }

  // Five entries: a chunk and a removal, their lines, and a claim.
  void Fill(const std::string& bucket) {
    const ChunkWrite removal = ChunkOf(bucket, 2, "");
    std::vector<WriteRequest> requests(4);
    CommitWrite commit =
        TestCommit({requests[0].chunk.emplace(ChunkOf(bucket, 1, Bytes(20'000, 'v')))});
    commit.commit.chunks.push_back(RemovalLine(removal.key));
    requests[1].chunk = removal;
    requests[2].commit = commit;
    ClaimsWrite& claims = requests[3].claims.emplace();
    claims.bucket = bucket;
    claims.set.owner = ClaimOwner(options_.identity.node);
    claims.set.claimed_at = kTestNow;
    claims.set.claims = {{.id = ClaimId(), .ring_position = ClaimPosition(bucket, ClaimId())}};
    for (const WriteOutcome& one : store_->Write(0, requests)) ASSERT_EQ(one.status, OkStatus());
  }

  std::map<std::string, Digest> Sums() const { return store_->BucketDigests(kOnly).value(); }
};
INSTANTIATE_TEST_SUITE_P(, StoreDropTest, testing::Values(Ground::kSimulated, Ground::kMachine),
                         GroundName);

TEST_P(StoreDropTest, OnlyTheBucketGoesAndOnlyIfItIsUnchanged) {
  EXPECT_TRUE(Sums().empty());
  Fill("events");
  Fill("events2");
  auto sums = Sums();
  EXPECT_EQ(sums["events"].count, 5U);
  EXPECT_FALSE(store_->DropBucketIf(kOnly, "events", sums["events2"]).value());
  EXPECT_FALSE(store_->DropBucketIf(kOnly, "", store_->TotalDigest(kOnly).value()).ok());
  EXPECT_TRUE(store_->DropBucketIf(kOnly, "events", sums["events"]).value());
  sums.erase("events");
  for (const bool is_rebuilt : {false, true}) {
    if (is_rebuilt) Rebuild();
    EXPECT_EQ(Sums(), sums);
    EXPECT_EQ(ReadCode(ChunkOf("events", 1, "")), StatusCode::kNotFound);
    EXPECT_EQ(ReadCode(ChunkOf("events2", 1, "")), StatusCode::kOk);
    EXPECT_TRUE(ScanAll().seconds.empty());
    EXPECT_EQ(store_->OpenRemovals({}, 10).value().size(), 1U);
    EXPECT_EQ(store_->stats().records_quarantined, 0U);
  }
  ASSERT_EQ(store_->Close(), OkStatus());
  store_.reset();
  const auto report =
      CheckDirectory(options_.files, options_.indexes, options_.directories[0], [](auto, auto) {});
  EXPECT_EQ(report.value().damaged, 0U);
}

TEST_P(StoreDropTest, DroppingValuesFreesTheirKeysAndKeepsRemovalsAndManifests) {
  Fill("events");
  Fill("events2");
  ASSERT_EQ(Put(ChunkOf("events", 3, Bytes(20'000, 'v'))).status, OkStatus());
  ASSERT_EQ(store_->DropValues(kOnly, "events"), OkStatus());
  ChunkWrite again = ChunkOf("events", 3, "new");
  again.ttl_seconds = 0;
  ASSERT_EQ(Put(again).status, OkStatus());
  store_.reset();
  disk_.Crash(CrashManner::kKeepNothing, nullptr);
  Open();
  for (const bool is_rebuilt : {false, true}) {
    if (is_rebuilt) Rebuild();
    EXPECT_EQ(ReadCode(ChunkOf("events", 1, "")), StatusCode::kNotFound);
    EXPECT_EQ(Put(ChunkOf("events", 2, "v")).status.code(), StatusCode::kAlreadyExists);
    EXPECT_EQ(Read(again), "new");
    EXPECT_EQ(Sums()["events"].count, 5U);
    EXPECT_EQ(Sums()["events2"].count, 5U);
    EXPECT_EQ(store_->stats().records_quarantined, 0U);
  }
}

TEST_P(StoreDropTest, TheSameKeysCanReturnWithOtherBytesAndAnotherTtl) {
  Fill("events");
  Reopen();
  ASSERT_TRUE(store_->DropBucketIf(kOnly, "events", Sums()["events"]).value());
  ChunkWrite again = ChunkOf("events", 1, "new");
  again.ttl_seconds = 0;
  ASSERT_EQ(Put(again).status, OkStatus());
  ASSERT_EQ(Commit(TestCommit({again})).status, OkStatus());
  store_.reset();
  disk_.Crash(CrashManner::kKeepNothing, nullptr);
  Open();
  for (const bool is_rebuilt : {false, true}) {
    if (is_rebuilt) Rebuild();
    EXPECT_EQ(Read(again), "new");
    EXPECT_EQ(Sums()["events"].count, 2U);
    EXPECT_TRUE(store_->Losses().empty());
  }
}

}  // namespace
}  // namespace carillon
