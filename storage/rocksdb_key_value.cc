#include "storage/rocksdb_key_value.h"

#include <rocksdb/cache.h>
#include <rocksdb/db.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/merge_operator.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/table.h>
#include <rocksdb/version.h>
#include <rocksdb/write_batch.h>

#include <array>
#include <atomic>
#include <filesystem>
#include <unordered_map>

#include "storage/digest.h"
#include "storage/rocksdb_env.h"

namespace carillon {
namespace {

// Few shards: the filter of an earlier release's table has megabytes, and must fit in one.
constexpr int kCacheShardBits = 2;
constexpr std::uint64_t kOpenBytes = std::uint64_t{1} << 20;
constexpr std::uint64_t kVerifyAtOpenBytes = std::uint64_t{256} << 20;
constexpr std::size_t kMaxDigestSums = 16'384;  // in memory; 2 MB
constexpr std::string_view kBeyondAllKeys = "\xff\xff\xff\xff\xff\xff\xff\xff";
constexpr std::array<const char*, kFamilies> kFamilyNames = {"default", "manifests", "digests",
                                                             "meta", "claims"};

rocksdb::Slice ToSlice(std::string_view bytes) {
  return {bytes.data(), bytes.size()};
}
std::string_view FromSlice(const rocksdb::Slice& slice) {
  return {slice.data(), slice.size()};
}

Status FromRocksdb(const rocksdb::Status& status) {
  if (status.ok()) return OkStatus();
  const std::string text = "index: " + status.ToString();
  if (status.IsCorruption()) return MakeStatus(StatusCode::kDataLoss, text);
  if (status.IsNoSpace()) return MakeStatus(StatusCode::kResourceExhausted, text);
  return MakeStatus(StatusCode::kUnavailable, text);
}

// Whether a failure to open says nothing of the database: no permission, descriptor, memory, or
// space, a disk that failed to read, a lock that is held. A file that is not there is damage.
bool MayPass(const rocksdb::Status& status) {
  if (status.IsIOError()) return !status.IsPathNotFound();
  return status.IsBusy() || status.IsTimedOut() || status.IsTryAgain() || status.IsAborted() ||
         status.IsMemoryLimit();
}

// For the indexes of earlier releases, and for a batch that also deletes or replaces digests.
class DigestMerge final : public rocksdb::AssociativeMergeOperator {
 public:
  bool Merge(const rocksdb::Slice& /*key*/, const rocksdb::Slice* before,
             const rocksdb::Slice& change, std::string* after,
             rocksdb::Logger* /*logger*/) const override {
    const auto added = DecodeDigest(FromSlice(change));
    if (!added.ok()) return false;
    Digest digest = *added;
    if (before != nullptr) {
      const auto old = DecodeDigest(FromSlice(*before));
      if (!old.ok()) return false;
      digest.Add(*old);
    }
    *after = EncodeDigest(digest);
    return true;
  }
  const char* Name() const override { return "carillon.Digest"; }
};

class RocksdbCursor final : public KeyValueCursor {
 public:
  RocksdbCursor(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family) {
    rocksdb::ReadOptions options;
    options.iterate_upper_bound = &bound_;  // it may change before each seek
    iterator_.reset(db->NewIterator(options, family));
  }
  void Seek(std::string_view key) override { SeekWithin(key, {}); }
  void SeekWithin(std::string_view key, std::string_view limit) override {
    limit_ = limit.empty() ? kBeyondAllKeys : limit;
    bound_ = ToSlice(limit_);
    iterator_->Seek(ToSlice(key));
  }
  void Next() override { iterator_->Next(); }
  bool Valid() const override { return iterator_->Valid(); }
  std::string_view key() const override { return FromSlice(iterator_->key()); }
  std::string_view value() const override { return FromSlice(iterator_->value()); }
  Status status() const override { return FromRocksdb(iterator_->status()); }

 private:
  Bytes limit_;
  rocksdb::Slice bound_ = ToSlice(kBeyondAllKeys);
  std::unique_ptr<rocksdb::Iterator> iterator_;
};

using Handles = std::vector<rocksdb::ColumnFamilyHandle*>;

class RocksdbStore final : public KeyValueStore {
 public:
  RocksdbStore(rocksdb::DB* db, Handles handles) : db_(db), handles_(std::move(handles)) {}
  ~RocksdbStore() override {
    for (rocksdb::ColumnFamilyHandle* handle : handles_) {
      (void)db_->DestroyColumnFamilyHandle(handle);  // frees memory only
    }
    (void)db_->Close();  // nothing unflushed is promised
  }

  StatusOr<std::optional<Bytes>> Get(Family family, std::string_view key) const override {
    std::string value;
    const rocksdb::Status status = db_->Get(reads_, Handle(family), ToSlice(key), &value);
    if (status.IsNotFound()) return std::optional<Bytes>();
    RETURN_IF_ERROR(FromRocksdb(status));
    return std::optional(std::move(value));
  }

  std::optional<Bytes> GetAtOnce(Family family, std::string_view key) const override {
    rocksdb::ReadOptions from_memory;
    from_memory.read_tier = rocksdb::kBlockCacheTier;
    std::string value;
    if (!db_->Get(from_memory, Handle(family), ToSlice(key), &value).ok()) return std::nullopt;
    return value;
  }

  StatusOr<std::vector<std::optional<Bytes>>> MultiGet(
      Family family, const std::vector<Bytes>& keys) const override {
    std::vector<rocksdb::Slice> slices;
    slices.reserve(keys.size());
    for (const Bytes& key : keys) slices.push_back(ToSlice(key));
    std::vector<rocksdb::PinnableSlice> found(keys.size());
    std::vector<rocksdb::Status> statuses(keys.size());
    db_->MultiGet(reads_, Handle(family), keys.size(), slices.data(), found.data(),
                  statuses.data());
    std::vector<std::optional<Bytes>> values(keys.size());
    for (std::size_t i = 0; i < keys.size(); ++i) {
      if (statuses[i].IsNotFound()) continue;
      RETURN_IF_ERROR(FromRocksdb(statuses[i]));
      values[i] = found[i].ToString();
    }
    return values;
  }

  std::unique_ptr<KeyValueCursor> NewCursor(Family family) const override {
    return std::make_unique<RocksdbCursor>(db_.get(), Handle(family));
  }

  Status Write(const KeyValueBatch& batch) override {
    const Status written = WriteWithSums(batch);
    if (!written.ok() || sums_.size() > kMaxDigestSums) sums_.clear();
    return written;
  }

  Status Flush() override { return FlushAll(true); }
  Status FlushSoon() override { return FlushAll(false); }

  // RocksDB's own figure includes the filters of empty buffers, which take megabytes.
  std::uint64_t UnflushedBytes() const override { return unflushed_bytes_; }

 private:
  rocksdb::ColumnFamilyHandle* Handle(Family family) const {
    return handles_[static_cast<std::size_t>(family)];
  }

  // A changed digest is written as its new sum. With merge operands, each read would add up all
  // changes since the last flush, and a quiet store is rarely flushed.
  Status WriteWithSums(const KeyValueBatch& batch) {
    rocksdb::WriteBatch writes;
    bool replaces_digests = false;  // so sums_ and the database may both be outdated
    for (const KeyValueBatch::Change& change : batch.changes) {
      if (change.family == Family::kDigests && change.kind != KeyValueBatch::Kind::kMergeDigest) {
        replaces_digests = true;
        sums_.clear();
      }
      if (change.family != Family::kDigests || replaces_digests) {
        RETURN_IF_ERROR(FromRocksdb(AddTo(&writes, change)));
        continue;
      }
      ASSIGN_OR_RETURN(const Digest sum, AddToSum(change.key, change.value));
      RETURN_IF_ERROR(
          FromRocksdb(writes.Put(Handle(Family::kDigests), change.key, EncodeDigest(sum))));
    }
    rocksdb::WriteOptions options;
    options.disableWAL = true;
    if (writes.Count() > 0) unflushed_bytes_ += writes.GetDataSize();
    return FromRocksdb(db_->Write(options, &writes));
  }

  StatusOr<Digest> AddToSum(const Bytes& key, ByteSpan change) {
    ASSIGN_OR_RETURN(const Digest added, DecodeDigest(change));
    const auto [sum, is_new] = sums_.try_emplace(key);
    if (is_new) {
      ASSIGN_OR_RETURN(const std::optional<Bytes> stored, Get(Family::kDigests, key));
      if (stored) {
        ASSIGN_OR_RETURN(sum->second, DecodeDigest(*stored));
      }
    }
    sum->second.Add(added);
    return sum->second;
  }

  rocksdb::Status AddTo(rocksdb::WriteBatch* writes, const KeyValueBatch::Change& change) const {
    rocksdb::ColumnFamilyHandle* handle = Handle(change.family);
    switch (change.kind) {
      case KeyValueBatch::Kind::kPut:
        return writes->Put(handle, ToSlice(change.key), ToSlice(change.value));
      case KeyValueBatch::Kind::kDelete:
        return writes->Delete(handle, ToSlice(change.key));
      case KeyValueBatch::Kind::kDeleteRange:
        return writes->DeleteRange(handle, ToSlice(change.key), ToSlice(change.value));
      case KeyValueBatch::Kind::kMergeDigest:
        return writes->Merge(handle, ToSlice(change.key), ToSlice(change.value));
    }
    return rocksdb::Status::InvalidArgument("unknown change");
  }

  Status FlushAll(bool wait) {
    rocksdb::FlushOptions options;
    options.wait = wait;
    options.allow_write_stall = true;
    unflushed_bytes_ = 0;
    return FromRocksdb(db_->Flush(options, handles_));
  }

  const std::unique_ptr<rocksdb::DB> db_;
  const Handles handles_;
  const rocksdb::ReadOptions reads_;
  std::atomic<std::uint64_t> unflushed_bytes_ = 0;
  std::unordered_map<Bytes, Digest> sums_;  // of recently changed digests; only Write uses them
};

class RocksdbFactory final : public KeyValueFactory {
 public:
  explicit RocksdbFactory(const RocksdbOptions& options)
      : cache_(rocksdb::NewLRUCache(options.cache_bytes, kCacheShardBits, false, 0.5)) {
    db_options_.env = WatchedRocksdbEnv();
    db_options_.create_if_missing = true;
    db_options_.create_missing_column_families = true;
    db_options_.atomic_flush = true;
    db_options_.paranoid_checks = true;
    db_options_.max_background_jobs = 2;
    db_options_.max_open_files = options.max_open_files;
    db_options_.table_cache_numshardbits = kCacheShardBits;
    db_options_.db_write_buffer_size = options.write_buffer_bytes;
    db_options_.keep_log_file_num = 2;
    db_options_.max_log_file_size = 1 << 20;
    db_options_.max_manifest_file_size = 1 << 20;  // it gains a record at each flush
    db_options_.info_log_level = rocksdb::WARN_LEVEL;
    db_options_.stats_dump_period_sec = 0;
    db_options_.stats_persist_period_sec = 0;
    rocksdb::BlockBasedTableOptions table;
    table.block_cache = cache_;
    table.block_size = 8192;
    table.cache_index_and_filter_blocks = true;
    table.cache_index_and_filter_blocks_with_high_priority = true;
    table.pin_l0_filter_and_index_blocks_in_cache = true;
    table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
    // Writes look up keys at the end of every partition, and so in nearly every table. With whole
    // filters, the cache would have to hold those of all stored keys.
    table.partition_filters = true;
    table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
    family_options_.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
    family_options_.write_buffer_size = options.write_buffer_bytes / 2;
    // Expiry may ask for a flush while another runs: with two buffers that would stop all writes.
    family_options_.max_write_buffer_number = 3;
    // Compaction is bulk work, so it can fall behind for minutes. Writes do not wait for it until
    // lookups in the unmerged tables cost more than the writes themselves.
    family_options_.level0_slowdown_writes_trigger = 200;
    family_options_.level0_stop_writes_trigger = 1000;
    // New keys are the rule: that one is new is found out without a search.
    family_options_.memtable_whole_key_filtering = true;
    family_options_.memtable_prefix_bloom_size_ratio = 0.02;
    family_options_.compression = rocksdb::kZSTD;
    family_options_.compression_opts.level = 1;
    // A flush has keys of all partitions, so every fourth one rewrites the whole first level.
    // level_compaction_dynamic_level_bytes keeps its default (docs/design/0002-storage.md).
    family_options_.max_bytes_for_level_base = 4 << 20;
    family_options_.target_file_size_base = 1 << 20;
    family_options_.target_file_size_multiplier = 4;  // for each level, so that files stay few
  }

  StatusOr<std::unique_ptr<KeyValueStore>> Open(const std::string& directory) override {
    std::vector<rocksdb::ColumnFamilyDescriptor> families;
    for (const char* name : kFamilyNames) {
      rocksdb::ColumnFamilyOptions options = family_options_;
      if (name == kFamilyNames[static_cast<std::size_t>(Family::kDigests)]) {
        options.merge_operator = std::make_shared<DigestMerge>();
      }
      families.emplace_back(name, options);
    }
    Handles handles;
    RETURN_IF_ERROR(CheckRoom(directory));
#if ROCKSDB_MAJOR >= 11
    std::unique_ptr<rocksdb::DB> opened;
    const rocksdb::Status status =
        rocksdb::DB::Open(db_options_, directory, families, &handles, &opened);
    rocksdb::DB* const db = opened.release();
#else
    rocksdb::DB* db = nullptr;
    const rocksdb::Status status =
        rocksdb::DB::Open(db_options_, directory, families, &handles, &db);
#endif
    if (MayPass(status)) return Annotate(FromRocksdb(status), directory);
    // Anything else that keeps an index from opening is damage: it can be rebuilt.
    if (!status.ok()) return DataLoss("index {}: {}", directory, status.ToString());
    auto store = std::make_unique<RocksdbStore>(db, std::move(handles));
    RETURN_IF_ERROR(VerifySmall(db));
    return store;
  }

  Status Destroy(const std::string& directory) override {
    rocksdb::Options options(db_options_, family_options_);
    return FromRocksdb(rocksdb::DestroyDB(directory, options));
  }

 private:
  static Status VerifySmall(rocksdb::DB* db) {
    std::vector<rocksdb::LiveFileMetaData> files;
    db->GetLiveFilesMetaData(&files);
    std::uint64_t bytes = 0;
    for (const rocksdb::LiveFileMetaData& file : files) bytes += file.size;
    if (bytes > kVerifyAtOpenBytes) return OkStatus();
    const rocksdb::Status status = db->VerifyChecksum();
    if (status.IsPathNotFound()) return DataLoss("index: {}", status.ToString());
    return FromRocksdb(status);
  }

  // RocksDB ends the process when it opens a database and finds no space for its first bytes.
  static Status CheckRoom(const std::string& directory) {
    std::error_code error;
    std::filesystem::path there = directory;
    while (!std::filesystem::exists(there, error) && there.has_relative_path()) {
      there = there.parent_path();
    }
    const std::filesystem::space_info space = std::filesystem::space(there, error);
    if (error || space.available >= kOpenBytes) return OkStatus();
    return ResourceExhausted("index {}: {} bytes are free, it needs {} to be opened", directory,
                             space.available, kOpenBytes);
  }

  const std::shared_ptr<rocksdb::Cache> cache_;
  rocksdb::DBOptions db_options_;
  rocksdb::ColumnFamilyOptions family_options_;
};

}  // namespace

std::unique_ptr<KeyValueFactory> NewRocksdbFactory(const RocksdbOptions& options) {
  return std::make_unique<RocksdbFactory>(options);
}

}  // namespace carillon
