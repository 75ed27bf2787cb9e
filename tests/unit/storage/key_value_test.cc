// What both key-value stores promise: RocksDB on real files, and memory.
#include "storage/key_value.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <future>
#include <map>

#include "base/process/work.h"
#include "base/random.h"
#include "storage/digest.h"
#include "storage/memory_key_value.h"
#include "storage/rocksdb_env.h"
#include "storage/rocksdb_key_value.h"
#include "tests/unit/storage/store_fixture.h"

namespace carillon {
namespace {

class KeyValueTest : public testing::TestWithParam<Ground> {
 protected:
  KeyValueTest() {
    if (GetParam() == Ground::kMachine) {
      factory_ = NewRocksdbFactory({.cache_bytes = 8 << 20, .write_buffer_bytes = 1 << 20});
    } else {
      factory_ = std::make_unique<MemoryKeyValueFactory>();
    }
    Open();
  }
  void Open() {
    store_.reset();
    auto opened = factory_->Open(directory());
    ASSERT_TRUE(opened.ok()) << ToString(opened.status());
    store_ = std::move(*opened);
  }
  std::string directory() const { return temporary_.path() + "/index"; }
  std::optional<Bytes> Get(Family family, std::string_view key) const {
    const auto value = store_->Get(family, key);
    EXPECT_TRUE(value.ok());
    return value.ok() ? *value : std::nullopt;
  }
  void Put(Family family, const Bytes& key, const Bytes& value) {
    KeyValueBatch batch;
    batch.Put(family, key, value);
    ASSERT_TRUE(store_->Write(batch).ok());
  }
  std::map<Bytes, Bytes> All(Family family) const {
    std::map<Bytes, Bytes> all;
    const auto cursor = store_->NewCursor(family);
    for (cursor->Seek(""); cursor->Valid(); cursor->Next()) {
      all.emplace(cursor->key(), cursor->value());
    }
    EXPECT_TRUE(cursor->status().ok());
    return all;
  }

  TemporaryDirectory temporary_;
  std::unique_ptr<KeyValueFactory> factory_;
  std::unique_ptr<KeyValueStore> store_;
};
INSTANTIATE_TEST_SUITE_P(, KeyValueTest, testing::Values(Ground::kSimulated, Ground::kMachine),
                         [](const auto& info) {
                           return info.param == Ground::kMachine ? "Rocksdb" : "Memory";
                         });

TEST_P(KeyValueTest, GetsWhatWasPutAndNothingElse) {
  Put(Family::kChunks, "a", "1");
  Put(Family::kChunks, Bytes("\0\xff", 2), "");
  EXPECT_EQ(Get(Family::kChunks, "a"), "1");
  EXPECT_EQ(Get(Family::kChunks, std::string_view("\0\xff", 2)), "");
  EXPECT_EQ(Get(Family::kChunks, "b"), std::nullopt);
}

TEST_P(KeyValueTest, DigestsAddUpAmongPutsDeletionsAndRestarts) {
  Random random(1);
  std::map<Bytes, Bytes> wanted;
  for (int round = 0; round < 300; ++round) {
    KeyValueBatch batch;
    for (std::uint64_t left = random.Below(4); left > 0; --left) {
      const Bytes key(1, static_cast<char>('a' + random.Below(4)));
      Digest digest = DigestOf(key, static_cast<std::uint32_t>(random.Next()));
      const std::uint64_t kind = random.Below(12);
      if (kind == 0) {
        batch.Delete(Family::kDigests, key);
        wanted.erase(key);
      } else if (kind == 1) {
        batch.DeleteRange(Family::kDigests, key, "z");
        wanted.erase(wanted.lower_bound(key), wanted.end());
      } else if (kind == 2) {
        batch.Put(Family::kDigests, key, wanted[key] = EncodeDigest(digest));
      } else {
        batch.MergeDigest(key, EncodeDigest(digest));
        if (wanted.contains(key)) digest.Add(*DecodeDigest(wanted[key]));
        wanted[key] = EncodeDigest(digest);
      }
    }
    ASSERT_TRUE(store_->Write(batch).ok());
    if (round % 100 == 50) {
      ASSERT_TRUE(store_->Flush().ok());
      Open();
    }
    ASSERT_EQ(All(Family::kDigests), wanted) << "round " << round;
  }
}

TEST_P(KeyValueTest, FamiliesDoNotShareKeys) {
  Put(Family::kChunks, "k", "chunk");
  Put(Family::kMeta, "k", "meta");
  EXPECT_EQ(Get(Family::kChunks, "k"), "chunk");
  EXPECT_EQ(Get(Family::kMeta, "k"), "meta");
  EXPECT_EQ(Get(Family::kManifests, "k"), std::nullopt);
}

TEST_P(KeyValueTest, MultiGetAnswersInTheOrderOfTheKeys) {
  Put(Family::kChunks, "a", "1");
  Put(Family::kChunks, "c", "3");
  const auto values = store_->MultiGet(Family::kChunks, {"c", "b", "a", "c"});
  ASSERT_TRUE(values.ok());
  EXPECT_EQ(*values, (std::vector<std::optional<Bytes>>{"3", std::nullopt, "1", "3"}));
  EXPECT_TRUE(store_->MultiGet(Family::kChunks, {})->empty());
}

TEST_P(KeyValueTest, ChangesOfABatchAreMadeInOrder) {
  Put(Family::kChunks, "b", "old");
  KeyValueBatch batch;
  batch.Put(Family::kChunks, "a", "1");
  batch.DeleteRange(Family::kChunks, "a", "c");
  batch.Put(Family::kChunks, "b", "new");
  batch.Put(Family::kChunks, "c", "3");
  batch.Delete(Family::kChunks, "c");
  ASSERT_TRUE(store_->Write(batch).ok());
  EXPECT_EQ(All(Family::kChunks), (std::map<Bytes, Bytes>{{"b", "new"}}));
}

TEST_P(KeyValueTest, ADeletedRangeDoesNotHoldItsEnd) {
  for (const char* key : {"a", "b", "c"}) Put(Family::kChunks, key, "x");
  KeyValueBatch batch;
  batch.DeleteRange(Family::kChunks, "a", "c");
  ASSERT_TRUE(store_->Write(batch).ok());
  EXPECT_EQ(All(Family::kChunks), (std::map<Bytes, Bytes>{{"c", "x"}}));
}

TEST_P(KeyValueTest, DigestsAreAdded) {
  KeyValueBatch batch;
  batch.MergeDigest("d", EncodeDigest(DigestOf("a", 1)));
  batch.MergeDigest("d", EncodeDigest(DigestOf("b", 2)));
  ASSERT_TRUE(store_->Write(batch).ok());
  batch.changes.clear();
  batch.MergeDigest("d", EncodeDigest(NegativeDigestOf("a", 1)));
  ASSERT_TRUE(store_->Write(batch).ok());
  EXPECT_EQ(*DecodeDigest(*Get(Family::kDigests, "d")), DigestOf("b", 2));
}

TEST_P(KeyValueTest, ACursorWalksInByteOrderFromWhereItSeeks) {
  for (const Bytes& key : {Bytes("b"), Bytes("\xff"), Bytes("a\0", 2), Bytes("a")}) {
    Put(Family::kChunks, key, "x");
  }
  const auto cursor = store_->NewCursor(Family::kChunks);
  std::vector<Bytes> keys;
  for (cursor->Seek(std::string_view("a\0", 2)); cursor->Valid(); cursor->Next()) {
    keys.emplace_back(cursor->key());
  }
  EXPECT_EQ(keys, (std::vector<Bytes>{Bytes("a\0", 2), "b", "\xff"}));
}

TEST_P(KeyValueTest, ACursorDoesNotSeeLaterChanges) {
  Put(Family::kChunks, "a", "1");
  const auto cursor = store_->NewCursor(Family::kChunks);
  Put(Family::kChunks, "a", "2");
  Put(Family::kChunks, "b", "2");
  cursor->Seek("");
  ASSERT_TRUE(cursor->Valid());
  EXPECT_EQ(cursor->value(), "1");
  cursor->Next();
  EXPECT_FALSE(cursor->Valid());
}

TEST_P(KeyValueTest, WhatWasFlushedIsThereWhenOpenedAgain) {
  Put(Family::kChunks, "a", "1");
  Put(Family::kMeta, "m", "2");
  ASSERT_TRUE(store_->Flush().ok());
  Open();
  EXPECT_EQ(Get(Family::kChunks, "a"), "1");
  EXPECT_EQ(Get(Family::kMeta, "m"), "2");
}

TEST_P(KeyValueTest, UnflushedBytesGrowAndAreNoneAfterAFlush) {
  Put(Family::kChunks, "a", Bytes(100'000, 'x'));
  EXPECT_GE(store_->UnflushedBytes(), 100'000u);
  ASSERT_TRUE(store_->Flush().ok());
  EXPECT_LT(store_->UnflushedBytes(), 100'000u);
}

TEST_P(KeyValueTest, DestroyLeavesNothing) {
  Put(Family::kChunks, "a", "1");
  ASSERT_TRUE(store_->Flush().ok());
  store_.reset();
  ASSERT_TRUE(factory_->Destroy(directory()).ok());
  Open();
  EXPECT_EQ(Get(Family::kChunks, "a"), std::nullopt);
}

// Both are compared with a plain map under the same random changes.
TEST_P(KeyValueTest, AgreesWithAMap) {
  Random random(5);
  std::map<Bytes, Bytes> model;
  for (int round = 0; round < 60; ++round) {
    KeyValueBatch batch;
    for (int change = 0; change < 20; ++change) {
      const Bytes key = fmt::format("{:02}", random.Below(60));
      const Bytes value = fmt::format("{}", random.Next());
      if (random.OneIn(10)) {
        const Bytes limit = fmt::format("{:02}", random.Below(60));
        if (limit <= key) continue;
        batch.DeleteRange(Family::kChunks, key, limit);
        model.erase(model.lower_bound(key), model.lower_bound(limit));
      } else if (random.OneIn(3)) {
        batch.Delete(Family::kChunks, key);
        model.erase(key);
      } else {
        batch.Put(Family::kChunks, key, value);
        model[key] = value;
      }
    }
    ASSERT_TRUE(store_->Write(batch).ok());
    if (random.OneIn(5)) {
      ASSERT_TRUE(store_->Flush().ok());
    }
    ASSERT_EQ(All(Family::kChunks), model) << "round " << round;
  }
}

TEST(RocksdbKeyValueTest, ABlockStaysCachedAfterAFlush) {
  const TemporaryDirectory temporary;
  const auto store = NewRocksdbFactory({})->Open(temporary.path());
  ASSERT_TRUE(store.ok());
  KeyValueBatch batch;
  batch.Put(Family::kChunks, "key", "value");
  ASSERT_TRUE((*store)->Write(batch).ok());
  ASSERT_TRUE((*store)->Flush().ok());
  ASSERT_TRUE((*store)->Get(Family::kChunks, "key").ok());
  ASSERT_TRUE((*store)->Flush().ok());
  EXPECT_EQ((*store)->GetAtOnce(Family::kChunks, "key"), "value");
}

std::map<std::filesystem::path, std::uintmax_t> FileSizes(const std::string& directory) {
  std::map<std::filesystem::path, std::uintmax_t> sizes;
  for (const auto& entry : std::filesystem::directory_iterator(directory)) {
    std::error_code removed;
    sizes[entry.path().filename()] = entry.file_size(removed);
  }
  return sizes;
}

// A crash leaves the files of one moment. So a copy is repeated if a flush or a compaction has
// changed them meanwhile.
void CopyAtOneMoment(const std::string& from, const std::string& to) {
  for (int attempt = 0; attempt < 1000; ++attempt) {
    const auto before = FileSizes(from);
    std::error_code error;
    std::filesystem::copy(from, to, error);
    if (!error && FileSizes(from) == before) return;
    std::filesystem::remove_all(to);
  }
  FAIL() << "cannot copy " << from;
}

// Copies the files of a store that still runs: what a crash of the process leaves. All that was
// flushed is there, and each batch is there in all families or in none.
TEST(RocksdbKeyValueTest, AfterACrashAllFamiliesAreOfOneMoment) {
  const TemporaryDirectory temporary;
  const auto factory = NewRocksdbFactory({.cache_bytes = 4 << 20, .write_buffer_bytes = 64 << 10});
  auto store = factory->Open(temporary.path() + "/index");
  ASSERT_TRUE(store.ok());
  int flushed = 0;
  for (int n = 1; n <= 300; ++n) {
    KeyValueBatch batch;
    for (const Family family : {Family::kChunks, Family::kManifests, Family::kMeta}) {
      batch.Put(family, fmt::format("{:04}", n), Bytes(family == Family::kChunks ? 500 : 5, 'x'));
    }
    ASSERT_TRUE((*store)->Write(batch).ok());
    if (n % 97 == 0) {
      ASSERT_TRUE((*store)->Flush().ok());
      flushed = n;
    }
    if (n % 50 != 0) continue;
    const std::string copy = fmt::format("{}/copy{}", temporary.path(), n);
    CopyAtOneMoment(temporary.path() + "/index", copy);
    const auto crashed = factory->Open(copy);
    ASSERT_TRUE(crashed.ok()) << ToString(crashed.status());
    std::map<Family, int> count;
    for (const Family family : {Family::kChunks, Family::kManifests, Family::kMeta}) {
      const auto cursor = (*crashed)->NewCursor(family);
      for (cursor->Seek(""); cursor->Valid(); cursor->Next()) ++count[family];
    }
    EXPECT_GE(count[Family::kChunks], flushed);
    EXPECT_EQ(count[Family::kChunks], count[Family::kManifests]);
    EXPECT_EQ(count[Family::kChunks], count[Family::kMeta]);
  }
}

TEST(RocksdbKeyValueTest, ASmallBufferHoldsManyWrites) {
  const TemporaryDirectory temporary;
  const auto factory = NewRocksdbFactory({.cache_bytes = 4 << 20, .write_buffer_bytes = 64 << 10});
  auto store = factory->Open(temporary.path());
  ASSERT_TRUE(store.ok());
  for (int n = 0; n < 30; ++n) {
    KeyValueBatch batch;
    batch.Put(Family::kChunks, fmt::format("{:04}", n), Bytes(200, 'x'));
    ASSERT_TRUE((*store)->Write(batch).ok());
  }
  for (const auto& [name, size] : FileSizes(temporary.path())) EXPECT_NE(name.extension(), ".sst");
}

TEST(RocksdbKeyValueTest, ADamagedTableIsDataLoss) {
  const TemporaryDirectory temporary;
  const std::string directory = temporary.path() + "/index";
  const auto factory = NewRocksdbFactory({.cache_bytes = 4 << 20, .write_buffer_bytes = 1 << 20});
  {
    auto store = factory->Open(directory);
    KeyValueBatch batch;
    for (int n = 0; n < 2000; ++n) batch.Put(Family::kChunks, fmt::format("{:05}", n), "value");
    ASSERT_TRUE((*store)->Write(batch).ok());
    ASSERT_TRUE((*store)->Flush().ok());
  }
  for (const auto& entry : std::filesystem::directory_iterator(directory)) {
    if (entry.path().extension() != ".sst" || entry.file_size() < 8000) continue;
    std::FILE* file = std::fopen(entry.path().c_str(), "r+b");
    ASSERT_NE(file, nullptr);
    std::fseek(file, 3000, SEEK_SET);
    std::fputs("damage", file);
    std::fclose(file);
  }
  EXPECT_EQ(factory->Open(directory).status().code(), StatusCode::kDataLoss);
  ASSERT_TRUE(factory->Destroy(directory).ok());
  EXPECT_TRUE(factory->Open(directory).ok());
}

TEST(RocksdbKeyValueTest, CompactionIsBulkWorkForWhichWritesDoNotWait) {
  const TemporaryDirectory temporary;
  const auto factory = NewRocksdbFactory({.cache_bytes = 4 << 20, .write_buffer_bytes = 1 << 20});
  const auto store = factory->Open(temporary.path());
  ASSERT_TRUE(store.ok());
  struct Starvation {
    std::promise<bool> is_bulk;
    std::promise<void> end;
  };
  auto* const starvation = new Starvation();
  std::future<bool> is_bulk = starvation->is_bulk.get_future();
  WatchedRocksdbEnv()->Schedule(
      [](void* argument) {
        const std::unique_ptr<Starvation> own(static_cast<Starvation*>(argument));
        const std::future<void> end = own->end.get_future();
        own->is_bulk.set_value(IsBulkThread());
        end.wait();
      },
      starvation, rocksdb::Env::Priority::LOW);
  EXPECT_TRUE(is_bulk.get());
  for (int n = 0; n < 50; ++n) {  // RocksDB's default stops writes at 36 tables
    KeyValueBatch batch;
    batch.Put(Family::kChunks, "key", std::to_string(n));
    EXPECT_TRUE((*store)->Write(batch).ok());
    EXPECT_TRUE((*store)->Flush().ok());
  }
  std::promise<void>(std::move(starvation->end)).set_value();
  EXPECT_EQ((*store)->Get(Family::kChunks, "key").value(), "49");
}

}  // namespace
}  // namespace carillon
