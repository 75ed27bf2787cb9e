// The work of an index follows its writes, and not the amount that it holds.
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>

#include "base/coding.h"
#include "base/random.h"
#include "storage/rocksdb_key_value.h"
#include "tests/unit/storage/index_work.h"
#include "tests/unit/storage/store_fixture.h"

namespace carillon {
namespace {

class IndexCostTest : public testing::Test {
 protected:
  static constexpr int kPartitionCount = 64;

  static Bytes KeyOf(int partition, int second) {
    return fmt::format("{:02}{:05}", partition, second);
  }

  void Open(const RocksdbOptions& options) {
    store_.reset();
    store_ = NewRocksdbFactory(options)->Open(directory_.path()).value();
  }

  // Gives each partition an incompressible value for each of the next seconds, and flushes.
  void Append(int seconds, std::size_t value_bytes) {
    for (int partition = 0; partition < kPartitionCount; ++partition) {
      for (int second = next_; second < next_ + seconds; ++second) {
        Bytes value;
        while (value.size() < value_bytes) PutFixed(&value, random_.Next());
        batch_.Put(Family::kChunks, KeyOf(partition, second), std::move(value));
      }
    }
    next_ += seconds;
    Flush();
  }

  void Flush() {
    ASSERT_TRUE(store_->Write(std::exchange(batch_, {})).ok());
    ASSERT_TRUE(store_->Flush().ok());
    AwaitCompactions();
  }

  bool Has(int partition, int second) const {
    return store_->Get(Family::kChunks, KeyOf(partition, second)).value().has_value();
  }

  // One table for each partition: they do not overlap, so no compaction merges them.
  void WriteSeparateTables() {
    for (int partition = 0; partition < kPartitionCount; ++partition) {
      batch_.Put(Family::kChunks, KeyOf(partition, 0), "value");
      Flush();
    }
  }

  const TemporaryDirectory directory_;
  std::unique_ptr<KeyValueStore> store_;
  KeyValueBatch batch_;
  Random random_{1};
  int next_ = 0;
};

TEST_F(IndexCostTest, SmallFlushesDoNotRewriteTheStoredEntries) {
  Open({});
  for (int flush = 0; flush < 4; ++flush) Append(32, 4096);  // 32 MiB in all
  const std::uint64_t before = IoBytesOfProcess("wchar:");
  ASSERT_GT(before, 32U << 20);
  for (int second = 0; second < 16; ++second) {
    for (int partition = 0; partition < kPartitionCount; ++partition) {
      batch_.Delete(Family::kChunks, KeyOf(partition, second));
    }
    Append(1, 32);
  }
  // With RocksDB's default levels, every fourth flush rewrites everything: 120 MiB.
  EXPECT_LT(IoBytesOfProcess("wchar:") - before, 48U << 20);
  EXPECT_FALSE(Has(7, 15));
  EXPECT_TRUE(Has(7, 16));
}

TEST_F(IndexCostTest, TheLookupOfANewKeyDoesNotReadAWholeFilter) {
  Open({.cache_bytes = 0});
  for (int flush = 0; flush < 4; ++flush) Append(400, 0);  // their filters have 128 KB
  const std::uint64_t before = IoBytesOfProcess("rchar:");
  for (int partition = 0; partition < kPartitionCount; ++partition) {
    EXPECT_FALSE(Has(partition, next_));
  }
  EXPECT_LT((IoBytesOfProcess("rchar:") - before) / kPartitionCount, 16U << 10);
}

TEST_F(IndexCostTest, OpenFilesHaveALimit) {
  constexpr int kMaxOpenFiles = 32;
  const auto count_files = [](const std::string& path) {
    return std::distance(std::filesystem::directory_iterator(path), {});
  };
  const auto before = count_files("/proc/self/fd");
  Open({.max_open_files = kMaxOpenFiles});
  WriteSeparateTables();
  ASSERT_GT(count_files(directory_.path()), kPartitionCount);
  for (int partition = 0; partition < kPartitionCount; ++partition) EXPECT_TRUE(Has(partition, 0));
  EXPECT_LE(count_files("/proc/self/fd") - before, kMaxOpenFiles + 8);  // and its directories
}

TEST_F(IndexCostTest, TheStartNoticesAMissingTableThatItWouldNotKeepOpen) {
  Open({});
  WriteSeparateTables();
  store_.reset();
  std::vector<std::filesystem::path> tables;
  for (const auto& entry : std::filesystem::directory_iterator(directory_.path())) {
    if (entry.path().extension() == ".sst") tables.push_back(entry.path());
  }
  std::ranges::sort(tables);
  ASSERT_TRUE(std::filesystem::remove(tables.at(tables.size() / 2)));
  EXPECT_EQ(NewRocksdbFactory({})->Open(directory_.path()).status().code(), StatusCode::kDataLoss);
}

}  // namespace
}  // namespace carillon
