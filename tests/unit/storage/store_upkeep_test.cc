// What runs beside the writes: expiry, the sizes of hours, and the scrub.
#include <gtest/gtest.h>

#include <thread>

#include "base/model/epoch_set.h"
#include "base/model/expiry.h"
#include "storage/check.h"
#include "storage/segment_scanner.h"
#include "storage/stored_ttl.h"
#include "tests/sim/support/quiet_log.h"
#include "tests/unit/storage/store_fixture.h"

namespace carillon {
namespace {

class StoreUpkeepTest : public StoreFixture {
 protected:
  static void SetUpTestSuite() { QuietLog(); }

  StoreUpkeepTest() { options_.expiry_step_entries = 4; }

  static ChunkWrite Brief(std::uint64_t n) {
    return TestChunk(n, Bytes(5000, static_cast<char>('a' + (n % 26))), Epoch(kTestNow), 3600);
  }
  static ChunkWrite Lasting(std::uint64_t n) { return TestChunk(1000 + n, "lasting"); }

  // Three segments of committed chunks, closed and past their grace.
  void PutExpired() {
    for (std::uint64_t n = 0; n < 30; ++n) {
      ASSERT_TRUE(Put(Brief(n)).status.ok());
      ASSERT_TRUE(Commit(TestCommit({Brief(n)})).status.ok());
    }
    clock_.Advance(3600 + 301);
    store_->Maintain(0);
  }
  std::uint64_t Counted() const {
    std::uint64_t count = 0;
    for (std::uint16_t p = 0; p < 1U << kTestPartitionBits; ++p) {
      count += TotalOf(store_->ListDigests(PartitionId(p)).value()).count;
    }
    return count;
  }
  std::uint64_t MeasuredBytes() const {
    std::uint64_t bytes = 0;
    const auto sizes = store_->Measure();
    for (const PartitionSize& one : sizes.value().partitions) bytes += one.bytes;
    return bytes;
  }
  // True: it stored something.
  bool TallyAll() {
    bool changed = false;
    for (std::uint32_t p = 0; p < 1U << kTestPartitionBits; ++p) {
      changed = store_->TallyHours(0) || changed;
    }
    return changed;
  }
  std::string FileOf(std::uint64_t segment) const {
    return SegmentsOf(0) + "/" + SegmentFileName(SegmentId(segment));
  }
};
INSTANTIATE_TEST_SUITE_P(, StoreUpkeepTest, testing::Values(Ground::kSimulated, Ground::kMachine),
                         GroundName);

class SimulatedUpkeepTest : public StoreUpkeepTest {
 protected:
  void FlipValueOf(std::uint64_t segment) {
    const std::size_t bytes = disk_.Content(FileOf(segment)).size();
    disk_.FlipBit(FileOf(segment), (bytes - 2000) * 8);
  }
};
INSTANTIATE_TEST_SUITE_P(, SimulatedUpkeepTest, testing::Values(Ground::kSimulated), GroundName);

TEST_P(StoreUpkeepTest, AReadTellsAnExpiredChunkFromAnAbsentOne) {
  Open();
  ASSERT_TRUE(Put(Brief(1)).status.ok());
  clock_.Advance(3600);
  EXPECT_TRUE(SaysExpired(store_->ReadChunk(RefOf(Brief(1))).status()));
  EXPECT_FALSE(SaysExpired(store_->ReadChunk(RefOf(Brief(2))).status()));
}

TEST_P(StoreUpkeepTest, TheStoredTtlIsThatOfTheOldestRecords) {
  Open();
  const Epoch first(kTestNow);
  const Epoch later(kTestNow + 3600);
  ASSERT_TRUE(Put(Brief(1)).status.ok());
  ASSERT_TRUE(Put(TestChunk(2, "later", later, 86'400)).status.ok());
  EXPECT_EQ(ShortestStoredTtl(*store_, "events", first, 86'400), 3600U);
  EXPECT_EQ(ShortestStoredTtl(*store_, "events", first, 0), 3600U);
  EXPECT_EQ(ShortestStoredTtl(*store_, "events", first, 60), 60U);
  EXPECT_EQ(ShortestStoredTtl(*store_, "events", later, 0), 86'400U);
  EXPECT_EQ(ShortestStoredTtl(*store_, "other", first, 0), 0U);
  clock_.Advance(3600);
  EXPECT_EQ(ShortestStoredTtl(*store_, "events", first, 0), 86'400U);
}

class LongerTtlTest : public StoreUpkeepTest {
 protected:
  static constexpr std::uint64_t kChunks = 30;

  static ChunkWrite OfOtherBucket(std::uint64_t n) {
    ChunkWrite write = Brief(n);
    write.bucket = "other";
    write.place = PlaceOnRing(write.bucket, ToString(write.key), kTestPartitionBits);
    return write;
  }
  static ChunkWrite Removal(std::uint64_t n) { return TestChunk(n, "", Epoch(kTestNow), 3600); }

  // Two buckets share the segments. Chunk 0 is removed.
  void PutAndRaise() {
    for (std::uint64_t n = 0; n < kChunks; ++n) {
      ASSERT_TRUE(Put(Brief(n)).status.ok());
      ASSERT_TRUE(Put(OfOtherBucket(n)).status.ok());
      ASSERT_TRUE(Commit(TestCommit({Brief(n)})).status.ok());
    }
    ASSERT_TRUE(Put(Removal(0)).status.ok());
    store_->SetTtlChanges(raised_);
    clock_.Advance(3600 + 301);
  }
  // A segment with a removal goes only after the older ones.
  void ExpireAll() {
    Upkeep();
    Upkeep();
  }
  void ExpectKept() {
    EXPECT_EQ(Read(Brief(0)), "");
    for (std::uint64_t n = 1; n < kChunks; ++n) {
      EXPECT_EQ(Crc32c(Read(Brief(n))), Brief(n).value_crc) << n;
      EXPECT_EQ(ReadCode(OfOtherBucket(n)), StatusCode::kNotFound);
    }
    const ManifestPage page = Scan(EpochsFrom(kTestNow, kTestNow + 1));
    ASSERT_EQ(page.seconds.size(), 1U);
    EXPECT_EQ(page.seconds.front().chunks.size(), kChunks);
    EXPECT_EQ(MeasuredBytes(), (kChunks - 1) * 5000);
    EXPECT_EQ(ShortestStoredTtl(*store_, "events", Epoch(kTestNow), 0), 86'400U);
  }

  const TtlChanges raised_ = {{"events", {{.at = kTestNow + 10, .ttl_seconds = 86'400}}}};
};
INSTANTIATE_TEST_SUITE_P(, LongerTtlTest, testing::Values(Ground::kSimulated, Ground::kMachine),
                         GroundName);

TEST_P(LongerTtlTest, KeepsItsRecordsAndFreesTheOthers) {
  Open();
  PutAndRaise();
  const std::uint64_t bytes = store_->stats().appended_bytes;
  ExpectKept();
  ExpireAll();
  ExpectKept();
  EXPECT_EQ(Counted(), 2 * kChunks);
  EXPECT_GE(store_->stats().segments_expired, 5U);
  EXPECT_LT(store_->stats().appended_bytes - bytes, bytes * 6 / 10);
  EXPECT_EQ(store_->stats().records_repaired, 0U);
  Reopen();  // the new records have the longer ttl themselves
  ExpectKept();
  clock_.Advance(86'400);
  ExpireAll();
  EXPECT_EQ(Counted(), 0U);
}

// Other replicas may have learned of the second raise in time, and list these chunks.
TEST_P(LongerTtlTest, AnExtendedRecordWaitsForARaiseThatArrivesLate) {
  Open();
  PutAndRaise();
  TtlChanges changes = {{"events", {{.at = kTestNow + 10, .ttl_seconds = 3900}}}};
  store_->SetTtlChanges(changes);
  ExpireAll();
  ASSERT_GE(store_->stats().segments_expired, 5U);
  changes["events"].push_back({.at = kTestNow + 3899, .ttl_seconds = 86'400});
  store_->SetTtlChanges(changes);
  ExpectKept();
}

TEST_P(LongerTtlTest, AnExpiredChunkCanBeWrittenAgain) {
  Open();
  ASSERT_TRUE(Put(Brief(1)).status.ok());
  ASSERT_TRUE(Commit(TestCommit({Brief(1)})).status.ok());
  Reopen();
  clock_.Advance(3600);
  store_->SetTtlChanges({{"events", {{.at = kTestNow + 3600, .ttl_seconds = 86'400}}}});
  EXPECT_FALSE(store_->StatChunks({RefOf(Brief(1))}).value().front().has_value());
  ChunkWrite again = Brief(1);
  again.ttl_seconds = 86'400;
  for (const bool is_repeated : {false, true}) {
    EXPECT_EQ(Put(again).already_stored, is_repeated);
    EXPECT_EQ(Commit(TestCommit({again})).already_stored, is_repeated);
  }
  EXPECT_TRUE(store_->StatChunks({RefOf(again)}).value().front().has_value());
  if (GetParam() == Ground::kSimulated) {  // so that the log is replayed
    Random random(1);
    store_.reset();
    disk_.Crash(CrashManner::kKeepSome, &random);
    Open();
  }
  clock_.Advance(301);
  ExpireAll();
  EXPECT_EQ(Crc32c(Read(again)), again.value_crc);
  EXPECT_EQ(Scan(EpochsFrom(kTestNow, kTestNow + 1)).seconds.size(), 1U);
  EXPECT_EQ(Counted(), 2U);
}

// A reader that has listed the chunk must learn that it expired, and not find other bytes.
TEST_P(LongerTtlTest, AnExpiredChunkKeepsItsKeyUntilItsSegmentGoes) {
  Open();
  ASSERT_TRUE(Put(Brief(1)).status.ok());
  Reopen();
  clock_.Advance(3600);
  const ChunkWrite other = TestChunk(1, "other bytes", Epoch(kTestNow), 86'400);
  EXPECT_EQ(Put(other).status.code(), StatusCode::kAlreadyExists);
  EXPECT_TRUE(SaysExpired(store_->ReadChunk(RefOf(other)).status()));
  clock_.Advance(301);
  ExpireAll();
  ASSERT_TRUE(Put(other).status.ok());
  EXPECT_EQ(Read(other), "other bytes");
}

TEST_P(LongerTtlTest, ARemovalLastsAsLongAsItsLine) {
  Open();
  ASSERT_TRUE(Commit(TestCommit({Brief(1)})).status.ok());
  clock_.Advance(3600);
  store_->Maintain(0);
  CommitWrite removal = TestCommit({Brief(1)});
  removal.commit.chunks = {RemovalLine(Brief(1).key)};
  ASSERT_TRUE(Commit(removal).status.ok());  // into the next segment, which stays open
  store_->SetTtlChanges(raised_);
  clock_.Advance(301);
  ExpireAll();
  ASSERT_EQ(store_->stats().segments_expired, 1U);
  store_->SetTtlChanges({});
  const ManifestPage page = Scan(EpochsFrom(kTestNow, kTestNow + 1));
  ASSERT_EQ(page.seconds.size(), 1U);
  EXPECT_EQ(page.seconds.front().chunks.size(), 2U);
}

TEST_P(LongerTtlTest, ADamagedChunkDelaysItsSegmentOnlyOnce) {
  if (GetParam() == Ground::kMachine) return;
  Open();
  ASSERT_TRUE(Put(Brief(1)).status.ok());
  store_->SetTtlChanges(raised_);
  clock_.Advance(3600 + 301);
  store_->Maintain(0);
  disk_.FlipBit(FileOf(1), (disk_.Content(FileOf(1)).size() - 2000) * 8);
  Upkeep();
  EXPECT_EQ(store_->stats().segments_expired, 0U);
  Upkeep();
  EXPECT_EQ(store_->stats().segments_expired, 1U);
}

TEST_P(LongerTtlTest, SurvivesACrashAtEveryStep) {
  if (GetParam() == Ground::kMachine) return;
  Open();
  PutAndRaise();
  Random random(1);
  store_->Maintain(0);
  for (std::uint64_t steps = 1; Counted() != 2 * kChunks; ++steps) {
    ASSERT_LT(steps, 1000U);
    for (std::uint64_t i = 0; i < steps && store_->Expire(0);) ++i;
    store_.reset();
    disk_.Crash(CrashManner::kKeepSome, &random);
    Open();
    store_->SetTtlChanges(raised_);
    store_->Maintain(0);
    ExpectKept();
  }
}

TEST_P(LongerTtlTest, AFullDiskStillFreesTheOtherBucket) {
  if (GetParam() == Ground::kMachine) return;
  options_.min_free = 0.5;
  Open();
  PutAndRaise();
  disk_.SetCapacity("/srv", store_->stats().segment_bytes * 3 / 2);
  store_->Maintain(0);
  ASSERT_EQ(Put(Lasting(1)).status.code(), StatusCode::kResourceExhausted);
  ExpireAll();
  ExpectKept();
  EXPECT_EQ(Counted(), 2 * kChunks);
}

TEST_P(LongerTtlTest, TheWatermarkDropsWhatCannotBeSaved) {
  if (GetParam() == Ground::kMachine) return;
  options_.watermark_free = 0.2;
  Open();
  PutAndRaise();
  store_->Maintain(0);
  const std::uint64_t bytes = store_->stats().segment_bytes;
  disk_.SetCapacity("/srv", bytes);
  Upkeep();
  ASSERT_EQ(store_->stats().segment_bytes, bytes);
  for (int second = 0; second < 35; ++second) {  // for half a minute, merges go first
    clock_.Advance(1);
    Upkeep();
  }
  EXPECT_GT(store_->stats().segments_dropped_for_space, 0U);
  EXPECT_GT(Counted(), 0U);
}

TEST_P(StoreUpkeepTest, TheWriteThreadRemovesNothing) {
  Open();
  PutExpired();
  store_->Maintain(0);
  EXPECT_EQ(store_->stats().segments_expired, 0U);
  Upkeep();
  EXPECT_EQ(store_->stats().segments_expired, 3U);
  EXPECT_EQ(store_->stats().segments, 0U);
  EXPECT_EQ(store_->stats().segment_bytes, 0U);
  EXPECT_EQ(Counted(), 0U);
}

TEST_P(StoreUpkeepTest, WritesGoOnWhileAnotherThreadRemovesSegments) {
  if (GetParam() == Ground::kSimulated) return;  // its index is for one thread
  Open();
  PutExpired();
  std::thread expiry([this] {
    while (store_->Expire(0)) {
    }
  });
  for (std::uint64_t n = 0; n < 20; ++n) EXPECT_TRUE(Put(Lasting(n)).status.ok());
  expiry.join();
  EXPECT_EQ(store_->stats().segments_expired, 3U);
  EXPECT_EQ(Counted(), 20U);
}

TEST_P(SimulatedUpkeepTest, ExpiryReadsNoLargeValue) {
  options_.segment_bytes = 1 << 20;
  Open();
  for (std::uint64_t n = 0; n < 8; ++n) {
    ASSERT_TRUE(Put(TestChunk(n, Bytes(100'000, 'v'), Epoch(kTestNow), 3600)).status.ok());
  }
  clock_.Advance(3600 + 301);
  store_->Maintain(0);
  const auto file = disk_.OpenReadable(FileOf(1));
  // Counts what a scan of heads reads, as expiry makes it.
  class Counting final : public ReadableFile {
   public:
    explicit Counting(const ReadableFile* file) : file_(file) {}
    StatusOr<std::size_t> ReadAt(std::uint64_t offset, std::size_t size, char* out) const override {
      bytes += size;
      return file_->ReadAt(offset, size, out);
    }
    StatusOr<std::uint64_t> Size() const override { return file_->Size(); }
    void DropCache() const override {}
    mutable std::size_t bytes = 0;

   private:
    const ReadableFile* file_;
  } counting(file->get());
  SegmentScanner scanner(&counting, DecodeSegmentHeader(disk_.Content(FileOf(1))).value(),
                         kSegmentHeaderBytes, /*read_values=*/false);
  std::size_t chunks = 0;
  for (auto item = scanner.Next(); item->kind == ScanItem::Kind::kRecord; item = scanner.Next()) {
    chunks += item->header.type == RecordType::kChunk ? 1 : 0;
  }
  EXPECT_EQ(chunks, 8U);
  EXPECT_LT(counting.bytes, 16'000U);
}

TEST_P(SimulatedUpkeepTest, EntriesOfADamagedOrUnreadableSegmentGoWithIt) {
  Open();
  PutExpired();
  disk_.Overwrite(FileOf(1), kSegmentHeaderBytes, Bytes(20'000, 'x'));
  disk_.FailReads(FileOf(2), 10'000, 30'000);
  disk_.TruncateTo(FileOf(3), kSegmentHeaderBytes);
  Upkeep();
  EXPECT_EQ(store_->stats().segments, 0U);
  EXPECT_EQ(Counted(), 0U);
}

TEST_P(SimulatedUpkeepTest, EntriesOfAnExpiredSegmentWithoutAFileGo) {
  Open();
  PutExpired();
  ASSERT_TRUE(store_->Close().ok());
  store_.reset();
  disk_.Lose(FileOf(2));
  Open();
  Upkeep();
  EXPECT_TRUE(store_->Losses().empty());
  EXPECT_EQ(Counted(), 0U);
}

// The data has not expired, so only the marks in the index tell a removal from a loss.
TEST_P(SimulatedUpkeepTest, ARemovalForSpaceIsNoLossAndNoDamageWhereverItStops) {
  for (std::uint64_t run = 0; run < 60; ++run) {
    options_.directories = {fmt::format("/srv/data{}", run)};
    options_.watermark_free = 1;
    Open();
    for (std::uint64_t n = 0; n < 14; ++n) ASSERT_TRUE(Put(Brief(n)).status.ok());
    Reopen();
    for (std::uint64_t step = 0; step < run / 6; ++step) store_->Expire(0);
    Random random(run);
    if (run % 2 == 0) {
      ASSERT_TRUE(store_->Close().ok());
    }
    disk_.StopAfter(disk_.operations() + (run / 2 % 3));
    store_->Expire(0);
    store_.reset();
    disk_.Crash(CrashManner::kKeepSome, &random);
    ASSERT_TRUE(disk_.MakeDirectory(options_.directories[0] + "/index").ok());
    const auto report = CheckDirectory(&disk_, &memory_, options_.directories[0],
                                       [](std::uint64_t, std::uint64_t) {});
    EXPECT_EQ(report.value().damaged, 0U) << run;
    options_.watermark_free = 0;
    Open();
    Upkeep();
    EXPECT_EQ(store_->stats().index_rebuilds, 0U) << run;
    EXPECT_TRUE(store_->Losses().empty()) << run;
    // The first segment is whole, or gone with all of its entries.
    EXPECT_EQ(Counted(), disk_.Exists(FileOf(1)) ? 14U : 3U) << run;
  }
}

TEST_P(StoreUpkeepTest, SizesOfPastHoursFollowLateChunksRemovalsAndExpiry) {
  Open();
  const Epoch old(kTestNow - 7200);
  const auto chunk = [&](std::uint64_t n, std::size_t bytes) {
    return TestChunk(n, Bytes(bytes, 'v'), old, n < 50 ? 10'000 : 0);
  };
  for (std::uint64_t n = 0; n < 100; ++n) ASSERT_TRUE(Put(chunk(n, 10)).status.ok());
  EXPECT_EQ(MeasuredBytes(), 1000U);
  EXPECT_TRUE(TallyAll());
  Reopen();
  EXPECT_FALSE(TallyAll()) << "the sizes are stored";
  EXPECT_EQ(MeasuredBytes(), 1000U);
  ASSERT_TRUE(Put(chunk(100, 7)).status.ok());
  ASSERT_TRUE(Put(chunk(99, 0)).status.ok());
  EXPECT_EQ(MeasuredBytes(), 997U);
  EXPECT_TRUE(TallyAll());
  EXPECT_EQ(MeasuredBytes(), 997U);
  clock_.Advance(3600);
  EXPECT_EQ(MeasuredBytes(), 497U);
  ASSERT_TRUE(store_->SetPartitionBits(kTestPartitionBits + 1).ok());
  EXPECT_EQ(MeasuredBytes(), 497U);
}

TEST_P(SimulatedUpkeepTest, TheScrubGoesOnAfterARestart) {
  Open();
  for (std::uint64_t n = 0; n < 40; ++n) ASSERT_TRUE(Put(Brief(n)).status.ok());
  ASSERT_TRUE(store_->Scrub(0, 70'000).ok());
  FlipValueOf(1);
  FlipValueOf(2);
  Reopen();
  ASSERT_TRUE(store_->Scrub(0, 70'000).ok());
  EXPECT_EQ(ReadCode(Brief(0)), StatusCode::kOk);
  ASSERT_EQ(store_->stats().records_quarantined, 1U);
  EXPECT_FALSE(store_->StatChunks({carillon::RefOf(Brief(23))})->front()) << "of the second";
}

TEST_P(SimulatedUpkeepTest, TheScrubOfASmallDiskRestsAndReadsOnlyNewerSegments) {
  options_.scrub_round_bytes = 4'000'000;
  Open();
  for (std::uint64_t n = 0; n < 20; ++n) ASSERT_TRUE(Put(Brief(n)).status.ok());
  ASSERT_TRUE(store_->Scrub(0, 1'000'000).ok());
  for (std::uint64_t n = 20; n < 60; ++n) ASSERT_TRUE(Put(Brief(n)).status.ok());
  FlipValueOf(1);
  FlipValueOf(3);
  for (const std::uint64_t found : {1U, 1U, 1U, 2U}) {
    ASSERT_TRUE(store_->Scrub(0, 1'000'000).ok());
    EXPECT_EQ(store_->stats().records_quarantined, found);
  }
}

TEST_P(SimulatedUpkeepTest, TheScrubOfAFullDiskNeverRestsAndARestartKeepsItsLastEnd) {
  options_.scrub_round_bytes = 100'000;
  Open();
  for (std::uint64_t n = 0; n < 40; ++n) ASSERT_TRUE(Put(Brief(n)).status.ok());
  for (int i = 0; i < 10 && store_->stats().scrubbed_at.empty(); ++i) {
    ASSERT_TRUE(store_->Scrub(0, 70'000).ok());
  }
  FlipValueOf(1);
  clock_.Advance(60);
  ASSERT_TRUE(store_->Scrub(0, 70'000).ok());
  EXPECT_EQ(store_->stats().records_quarantined, 1U);
  Reopen();
  const std::map<std::string, std::uint64_t> ended{{options_.directories.front(), kTestNow}};
  EXPECT_EQ(store_->stats().scrubbed_at, ended);
}

TEST_P(SimulatedUpkeepTest, AScrubThatIsFarBehindReadsAsMuchAsIsWritten) {
  Open();
  for (std::uint64_t n = 0; n < 40; ++n) ASSERT_TRUE(Put(Brief(n)).status.ok());
  FlipValueOf(3);
  ASSERT_TRUE(store_->Scrub(0, 1).ok());
  EXPECT_EQ(store_->stats().records_quarantined, 1U);
}

TEST_P(StoreUpkeepTest, ACursorEndsAtTheLimitOfEachSeek) {
  const auto entries = options_.indexes->Open(temporary_.path() + "/entries").value();
  KeyValueBatch batch;
  for (const char* key : {"a", "b", "c", "d"}) batch.Put(Family::kChunks, key, "");
  ASSERT_TRUE(entries->Write(batch).ok());
  ASSERT_TRUE(entries->Flush().ok());
  const auto cursor = entries->NewCursor(Family::kChunks);
  const auto walk = [&](std::string_view from, std::string_view limit) {
    std::string keys;
    for (cursor->SeekWithin(from, limit); cursor->Valid(); cursor->Next()) keys += cursor->key();
    return keys;
  };
  EXPECT_EQ(walk("a", "c"), "ab");
  EXPECT_EQ(walk("b", "d"), "bc");
  EXPECT_EQ(walk("c", "b"), "");
  EXPECT_EQ(walk("a", "b"), "a");
  EXPECT_EQ(walk("b", ""), "bcd");
}

}  // namespace
}  // namespace carillon
