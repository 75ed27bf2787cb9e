// What fails for a passing reason: files that cannot be opened for a while, an index that failed
// once, a clock that is off. All that was acknowledged is served again when it has passed.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>

#include "storage/segment_format.h"
#include "tests/sim/support/quiet_log.h"
#include "tests/unit/storage/store_fixture.h"

namespace carillon {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;

constexpr std::uint64_t kChunks = 40;  // of 5,000 bytes: several segments

class StoreTroubleTest : public StoreFixture {
 protected:
  static void SetUpTestSuite() { QuietLog(); }

  static ChunkWrite Nth(std::uint64_t n, std::uint64_t ttl_seconds = 8 * 86400) {
    return TestChunk(n, Bytes(5000, static_cast<char>('a' + n % 26)), Epoch(kTestNow), ttl_seconds);
  }
  void PutAll() {
    for (std::uint64_t n = 0; n < kChunks; ++n) ASSERT_TRUE(Put(Nth(n)).status.ok()) << n;
  }
  void ExpectAll() {
    for (std::uint64_t n = 0; n < kChunks; ++n) {
      EXPECT_EQ(Read(Nth(n)), Nth(n).value.Flatten()) << n;
    }
  }
  void Kill() {
    store_.reset();
    if (GetParam() == Ground::kSimulated) disk_.Crash(CrashManner::kKeepAll, nullptr);
  }
  std::string PathOf(std::uint64_t segment) const {
    return SegmentsOf(0) + "/" + SegmentFileName(SegmentId(segment));
  }
};
class StoreOpensTest : public StoreTroubleTest {};
INSTANTIATE_TEST_SUITE_P(, StoreTroubleTest, testing::Values(Ground::kSimulated), GroundName);
INSTANTIATE_TEST_SUITE_P(, StoreOpensTest, testing::Values(Ground::kSimulated, Ground::kMachine),
                         GroundName);

TEST_P(StoreTroubleTest, AStartWithoutTheEndOfTheLogFailsAndNamesTheFileAndLosesNothing) {
  Open();
  PutAll();
  Kill();
  for (const std::uint64_t segment : {1, 2}) {
    disk_.FailOpens(PathOf(segment));
    const Status opened = Store::Open(options_).status();
    EXPECT_EQ(opened.code(), StatusCode::kPermissionDenied);
    EXPECT_THAT(std::string(Message(opened)), HasSubstr(SegmentFileName(SegmentId(segment))));
    disk_.ClearFaults();
  }
  Open();
  ExpectAll();
}

TEST_P(StoreTroubleTest, ASegmentThatCannotBeOpenedNowIsNotMissingAndIsServedWhenItCan) {
  Open();
  PutAll();
  ASSERT_TRUE(Commit(TestCommit({Nth(0)})).status.ok());
  ASSERT_TRUE(store_->Close().ok());
  store_.reset();
  disk_.FailOpens(PathOf(1));
  Open();
  EXPECT_EQ(ReadCode(Nth(0)), StatusCode::kUnavailable);
  EXPECT_EQ(Read(Nth(kChunks - 1)), Nth(kChunks - 1).value.Flatten());
  EXPECT_EQ(store_->stats().segments_missing, 0u);
  EXPECT_THAT(store_->stats().trouble, HasSubstr("segment 1 cannot be opened now"));
  EXPECT_FALSE(store_->stats().failed);
  EXPECT_EQ(ScanAll().seconds.size(), 1u) << "the index has its lines";
  EXPECT_THAT(store_->Losses(), IsEmpty());
  EXPECT_TRUE(Put(TestChunk(1000, "new")).status.ok());
  disk_.ClearFaults();
  Upkeep();
  EXPECT_EQ(store_->stats().trouble, "");
  ExpectAll();
  Reopen();
  ExpectAll();
}

TEST_P(StoreTroubleTest, AStoreWithoutAByteFreeAndWithoutBallastIsOpenedAndRead) {
  disk_.SetCapacity("/srv", 4 << 20);
  options_.allocate_bytes = 1 << 20;
  options_.segment_bytes = 8 << 20;
  options_.index_bytes = 512 << 10;
  Open();
  PutAll();
  Kill();
  const std::uint64_t free = disk_.Space("/srv")->free_bytes;
  const auto other = disk_.Create("/srv/other");
  ASSERT_TRUE((*other)->Allocate(free).ok());
  ASSERT_EQ(disk_.Space("/srv")->free_bytes, 0u);
  Open();
  EXPECT_GT(disk_.Space("/srv")->free_bytes, 0u);
  ExpectAll();
}

// What an index has passed without having it, as when a start once went on without a segment.
TEST_P(StoreTroubleTest, ASegmentThatNoIndexCoversIsNeverRemoved) {
  Open();
  ASSERT_TRUE(Put(TestChunk(1, "first")).status.ok());
  Kill();
  ASSERT_TRUE(disk_.Rename(PathOf(1), "/srv/aside").ok());
  ASSERT_TRUE(disk_.Create(PathOf(2)).ok());  // so that the next one is the third
  Open();
  ASSERT_TRUE(Put(TestChunk(2, "second")).status.ok());
  ASSERT_TRUE(store_->Close().ok());
  store_.reset();
  disk_.Lose(PathOf(2));
  ASSERT_TRUE(disk_.Rename("/srv/aside", PathOf(1)).ok());
  Open();
  EXPECT_EQ(Read(TestChunk(1, "")), "first");
  EXPECT_EQ(Read(TestChunk(2, "")), "second");
}

TEST_P(StoreTroubleTest, SlowWritesAreFlushedAfterTenMinutesIfTheyHaveAMegabyte) {
  MemoryKeyValueFactory indexes;
  options_.indexes = &indexes;
  options_.segment_bytes = 64 << 20;
  const auto flushed_chunks_after = [&](std::uint64_t minutes) {
    clock_.Advance(minutes * 60);
    store_->Maintain(0);
    const auto flushed = indexes.Open(options_.directories[0] + "/index").value();
    const auto cursor = flushed->NewCursor(Family::kChunks);
    std::uint64_t count = 0;
    for (cursor->Seek(""); cursor->Valid(); cursor->Next()) ++count;
    return count;
  };
  constexpr std::uint64_t kChunks = 40'000;
  Open();
  for (std::uint64_t n = 0; n < kChunks; ++n) EXPECT_TRUE(Put(TestChunk(n, "x")).status.ok());
  EXPECT_EQ(flushed_chunks_after(9), 0U);
  EXPECT_EQ(flushed_chunks_after(1), kChunks);
  EXPECT_TRUE(Put(TestChunk(kChunks, "too little")).status.ok());
  EXPECT_EQ(flushed_chunks_after(10), kChunks);
  store_.reset();
}

TEST_P(StoreTroubleTest, AnIndexThatFailedOnceIsOpenedAgainAndRefusedWritesDoNotFillTheLog) {
  options_.flush_log_bytes = 1;
  Open();
  PutAll();
  disk_.FailCalls(DiskCall::kOther, 1);
  Upkeep();  // begins a flush, which fails
  EXPECT_EQ(Put(TestChunk(100, "unknown")).status.code(), StatusCode::kUnavailable);
  EXPECT_TRUE(store_->stats().failed);
  const std::uint64_t appended = store_->stats().appended_bytes;
  for (int i = 0; i < 10; ++i) {
    EXPECT_EQ(Put(TestChunk(101, "refused")).status.code(), StatusCode::kUnavailable);
  }
  EXPECT_EQ(store_->stats().appended_bytes, appended);
  ExpectAll();
  Upkeep();
  EXPECT_FALSE(store_->stats().failed);
  EXPECT_TRUE(Put(TestChunk(101, "taken")).status.ok());
  EXPECT_TRUE(Put(TestChunk(100, "unknown")).status.ok());
  ExpectAll();
}

TEST_P(StoreOpensTest, ManySegmentsNeedFewDescriptors) {
  options_.max_open_segments = 4;
  Open();
  for (std::uint64_t n = 0; n < 300; ++n) ASSERT_TRUE(Put(Nth(n)).status.ok());
  EXPECT_GT(store_->stats().segments, 20u);
  Reopen();
  for (std::uint64_t n = 0; n < 300; ++n) EXPECT_EQ(Read(Nth(n)), Nth(n).value.Flatten()) << n;
  if (GetParam() == Ground::kSimulated) {
    EXPECT_LE(disk_.open_files(), 6u);
  }
}

TEST_P(StoreTroubleTest, WithoutDescriptorsReadsFailAndComeBack) {
  options_.max_open_segments = 2;
  Open();
  PutAll();
  disk_.LimitDescriptors(0);
  EXPECT_EQ(ReadCode(Nth(0)), StatusCode::kUnavailable);
  EXPECT_EQ(store_->stats().records_quarantined, 0u);
  EXPECT_FALSE(store_->stats().disk_full);
  disk_.ClearFaults();
  ExpectAll();
}

TEST_P(StoreTroubleTest, AnFsyncWithoutSpaceIsAFullDisk) {
  Open();
  PutAll();
  disk_.FailCalls(DiskCall::kSync, 1, StatusCode::kResourceExhausted);
  EXPECT_EQ(Put(TestChunk(100, "late")).status.code(), StatusCode::kResourceExhausted);
  EXPECT_TRUE(store_->stats().disk_full);
  EXPECT_FALSE(store_->stats().failed);
  Upkeep();
  EXPECT_TRUE(Put(TestChunk(100, "late")).status.ok());
  EXPECT_EQ(Read(TestChunk(100, "")), "late");
  ExpectAll();
}

TEST_P(StoreTroubleTest, AClockThatIsFarAheadAtAStartRemovesNothing) {
  options_.knows_time = [] { return false; };  // as NodeClock after a start
  Open();
  PutAll();
  Reopen();
  clock_.SetWall(kTestNow + 10ull * 365 * 86400);
  Open();
  for (int i = 0; i < 300; ++i) {
    clock_.Advance(1);
    Upkeep();
  }
  EXPECT_EQ(store_->stats().segments_expired, 0u);
  clock_.SetWall(kTestNow + 300);
  ExpectAll();
  Open();
  ExpectAll();
}

TEST_P(StoreTroubleTest, WhatHasExpiredMakesRoomOnADiskWhereEvenTheIndexFindsNone) {
  Open();
  PutAll();
  clock_.Advance(3600);
  Upkeep();  // closes the last segment
  clock_.Advance(16 * 86400);
  disk_.FailCalls(DiskCall::kOther, 1, StatusCode::kResourceExhausted, 1'000'000);
  const std::uint64_t before = store_->stats().segments;
  for (int i = 0; i < 5; ++i) Upkeep();
  EXPECT_LT(disk_.List(SegmentsOf(0))->size(), before);
  disk_.ClearFaults();
  for (int i = 0; i < 100; ++i) Upkeep();
  EXPECT_EQ(store_->stats().segments, 0u);
  EXPECT_EQ(store_->stats().segments_missing, 0u);
}

TEST_P(StoreTroubleTest, AChunkThatWasDamagedBeforeItWasIndexedIsDataLossAndRepairable) {
  Open();
  ASSERT_TRUE(Put(Nth(0)).status.ok());
  ASSERT_TRUE(Put(TestChunk(50, "after it")).status.ok());
  Kill();
  const std::size_t at = disk_.Content(PathOf(1)).find(Bytes(5000, 'a'));
  disk_.FlipBit(PathOf(1), (at + 100) * 8);
  Open();
  EXPECT_EQ(ReadCode(Nth(0)), StatusCode::kDataLoss);
  EXPECT_EQ(store_->stats().records_quarantined, 1u);
  EXPECT_EQ(store_->DamagedEntries(Nth(0).place.partition).size(), 1u);
  EXPECT_TRUE(Put(Nth(0)).status.ok());
  EXPECT_EQ(Read(Nth(0)), Nth(0).value.Flatten());
  EXPECT_EQ(store_->stats().records_quarantined, 0u);
}

TEST_P(StoreTroubleTest, ADamagedCommitIsALossOfItsSecond) {
  Open();
  ASSERT_TRUE(Put(Nth(0)).status.ok());
  ASSERT_TRUE(Commit(TestCommit({Nth(0)})).status.ok());
  ASSERT_TRUE(Put(TestChunk(50, "after it")).status.ok());
  Kill();
  const Bytes name = std::to_string(kTestNow) + "-ams";
  const std::size_t at = disk_.Content(PathOf(1)).find(name);
  disk_.FlipBit(PathOf(1), (at + name.size() + 3) * 8);  // of the value behind its key
  Open();
  EXPECT_TRUE(ScanAll().seconds.empty());
  const auto losses = store_->Losses();
  ASSERT_EQ(losses.size(), 1u);
  EXPECT_EQ(losses[0].seconds, (EpochRange{Epoch(kTestNow), Epoch(kTestNow + 1)}));
}

TEST_P(StoreTroubleTest, WhatCouldNotBeReadOnceIsNoDamageWhenItCanBeRead) {
  Open();
  PutAll();
  disk_.FailCalls(DiskCall::kRead, 1);
  EXPECT_EQ(ReadCode(Nth(0)), StatusCode::kDataLoss);
  EXPECT_EQ(store_->stats().records_quarantined, 1u);
  EXPECT_EQ(Read(Nth(0)), Nth(0).value.Flatten());
  EXPECT_EQ(store_->stats().records_quarantined, 0u);
  Upkeep();
  Reopen();
  EXPECT_EQ(store_->stats().records_quarantined, 0u);
}

// Lowers how many descriptors this process may open; files that are open stay so.
class FewDescriptors {
 public:
  FewDescriptors() {
    EXPECT_EQ(::getrlimit(RLIMIT_NOFILE, &before_), 0);
    rlimit none = before_;
    none.rlim_cur = 3;
    EXPECT_EQ(::setrlimit(RLIMIT_NOFILE, &none), 0);
  }
  ~FewDescriptors() { EXPECT_EQ(::setrlimit(RLIMIT_NOFILE, &before_), 0); }
  FewDescriptors(const FewDescriptors&) = delete;
  FewDescriptors& operator=(const FewDescriptors&) = delete;

 private:
  rlimit before_{};
};

class RocksdbTroubleTest : public StoreTroubleTest {};
INSTANTIATE_TEST_SUITE_P(, RocksdbTroubleTest, testing::Values(Ground::kMachine), GroundName);

TEST_P(RocksdbTroubleTest, AnIndexWithoutDescriptorsForAFlushTakesWritesAgain) {
  Open();
  PutAll();
  {
    const FewDescriptors few;
    EXPECT_FALSE(store_->Close().ok()) << "it flushes, and cannot";
    Upkeep();
    EXPECT_TRUE(store_->stats().failed);
    EXPECT_EQ(Put(TestChunk(100, "refused")).status.code(), StatusCode::kUnavailable);
    ExpectAll();
  }
  for (int i = 0; i < 3 && store_->stats().failed; ++i) Upkeep();
  EXPECT_EQ(store_->stats().trouble, "");
  EXPECT_TRUE(Put(TestChunk(100, "taken")).status.ok());
  ExpectAll();
}

TEST_P(RocksdbTroubleTest, AnIndexThatCannotBeOpenedForWantOfDescriptorsIsKept) {
  Open();
  PutAll();
  ASSERT_TRUE(store_->Close().ok());
  store_.reset();
  {
    const FewDescriptors few;
    EXPECT_EQ(rocksdb_->Open(options_.directories[0] + "/index").status().code(),
              StatusCode::kUnavailable);
  }
  Open();
  EXPECT_EQ(store_->stats().index_rebuilds, 0u);
  ExpectAll();
}

}  // namespace
}  // namespace carillon
