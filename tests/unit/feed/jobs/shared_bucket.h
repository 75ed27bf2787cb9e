#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/checksum.h"
#include "base/model/event_origin.h"
#include "base/model/removed_chunk.h"
#include "base/reason.h"
#include "feed/bucket_store.h"

namespace carillon {

// The rules of a cluster's keys and manifests, in memory. Threads: one caller at a time.
class SharedBuckets : public BucketStore, private Clock {
 public:
  std::map<std::string, BucketProperties> buckets = {{"events", {.ttl_seconds = 0}}};
  std::uint64_t now_seconds = 1'000'000;
  bool is_owner = true;
  bool checks_remainders = true;  // nodes of version 0.2 do not
  bool is_full = false;
  std::vector<BucketLoss> losses;  // of every bucket
  std::size_t page_seconds = 1000;
  std::vector<std::pair<std::string, Epoch>> watermarks;  // of live writers, in every bucket
  int commits = 0;
  // Called before and after each call that waits. An error takes the place of the answer.
  std::function<Status()> between = [] { return OkStatus(); };

  const Clock& clock() const override { return *this; }
  std::optional<BucketProperties> FindBucket(const std::string& name) const override {
    return buckets.contains(name) ? std::optional(buckets.at(name)) : std::nullopt;
  }
  BucketEdges Edges(const std::string& name) const override {
    BucketEdges edges = BucketStore::Edges(name);
    edges.losses = losses;
    return edges;
  }
  IsOwner Ownership() const override {
    return [this](const std::string&, const ChunkKey&) { return is_owner; };
  }
  StatusOr<ChangesAnswer> ListChanges(const ChangeCursor&) override {
    return Unimplemented("no log");
  }

  std::unique_ptr<ValueStream> GetChunks(const std::string& bucket,
                                         const std::vector<ChunkInfo>& chunks) override {
    return std::make_unique<Values>(this, bucket, chunks);
  }
  Status PutChunk(const std::string& bucket, const ChunkKey& key, Bytes value) override {
    return Call<Status>([&] { return Put(bucket, key, value); });
  }
  Status CommitSecond(Commit commit) override {
    return Call<Status>([&] { return Apply(commit); });
  }

  // These do not call `between`.
  SecondsAnswer List(const std::string& bucket, const EpochRange& range, const ListFilter& filter) {
    std::map<std::pair<Epoch, std::string>, std::vector<ChunkInfo>> seconds;
    for (const auto& [key, line] : lines_[bucket]) {
      if (key.epoch < range.first || key.epoch >= range.limit) continue;
      if (filter.dc.empty() || filter.dc == key.dc) seconds[{key.epoch, key.dc}].push_back(line);
    }
    SecondsAnswer page;
    page.watermarks = watermarks;
    for (auto& [name, lines] : seconds) {
      if (page.seconds.size() >= page_seconds && page.seconds.back().epoch != name.first) {
        page.next_from = name.first;
        break;
      }
      Second second{name.first, name.second, lines, true, RevisionOf(lines)};
      for (const ChunkInfo& line : lines) {
        if (IsRemoval(line.key)) page.removed.push_back(RemovedBy(line.key));
      }
      LeaveOutRemoved(&second.chunks);
      std::erase_if(second.chunks, [&](const ChunkInfo& chunk) {
        return (!filter.type.empty() && !IsInNameList(chunk.key.type, filter.type)) ||
               (filter.subtype && !IsInNameList(chunk.key.subtype, *filter.subtype));
      });
      page.seconds.push_back(std::move(second));
    }
    return page;
  }
  // Also the uncommitted ones, but not the removed.
  std::set<ChunkKey> StoredKeys(const std::string& bucket) {
    std::set<ChunkKey> keys;
    for (const auto& [key, value] : values_[bucket]) {
      if (!value.empty()) keys.insert(key);
    }
    return keys;
  }
  StatusOr<SharedBytes> Get(const std::string& bucket, const ChunkKey& key) {
    const auto found = values_[bucket].find(key);
    if (found == values_[bucket].end()) return NotFound("no chunk {}", ToString(key));
    if (found->second.empty()) return IsRemoved(key);
    return SharedBytes(Bytes(found->second));
  }

 protected:
  StatusOr<HoursAnswer> ListHours(const std::string& bucket, const EpochRange& range) override {
    HoursAnswer page;
    for (const ChunkKey& key : StoredKeys(bucket)) {
      if (key.epoch >= range.first && key.epoch < range.limit) {
        ++page.tokens[key.epoch.value() / kHourSeconds].low;
      }
    }
    return page;
  }
  StatusOr<SecondsAnswer> ListPage(const std::string& bucket, const EpochRange& range,
                                   const ListFilter& filter) override {
    return Call<StatusOr<SecondsAnswer>>([&] { return List(bucket, range, filter); });
  }

 private:
  class Values final : public ValueStream {
   public:
    Values(SharedBuckets* store, std::string bucket, std::vector<ChunkInfo> chunks)
        : store_(store), bucket_(std::move(bucket)), chunks_(std::move(chunks)) {}
    StatusOr<SharedBytes> Next() override {
      const ChunkKey& key = chunks_.at(next_++).key;
      return store_->Call<StatusOr<SharedBytes>>([&] { return store_->Get(bucket_, key); });
    }

   private:
    SharedBuckets* store_;
    std::string bucket_;
    std::vector<ChunkInfo> chunks_;
    std::size_t next_ = 0;
  };

  Instant Now() const override { return Instant(std::chrono::seconds(now_seconds)); }
  WallTime WallNow() const override { return WallTime(std::chrono::seconds(now_seconds)); }

  template <typename Result, typename Work>
  Result Call(const Work& work) {
    RETURN_IF_ERROR(between());
    Result result = work();
    RETURN_IF_ERROR(between());
    return result;
  }

  Status Put(const std::string& bucket, const ChunkKey& key, const Bytes& value) {
    if (!buckets.contains(bucket)) return NotFound("no bucket '{}'", bucket);
    if (value.size() > buckets.at(bucket).max_chunk_bytes) return InvalidArgument("too large");
    if (is_full) return ResourceExhausted("the disk is full");
    const Bytes& stored = values_[bucket].try_emplace(key, value).first->second;
    if (stored.empty()) return IsNumberOfRemoved(key);
    return stored == value ? OkStatus() : AlreadyExists("{} holds other bytes", ToString(key));
  }

  Status Check(const Commit& commit, const ChunkInfo& added) {
    const StatusOr<SharedBytes> value = Get(commit.bucket, added.key);
    if (SaysRemoved(value.status())) {
      return CommitNamesRemoved(added.key);
    }
    if (!value.ok() || Crc32c(value->view()) != added.value_crc) {
      return WithReason(FailedPrecondition("chunk {} is not stored so", ToString(added.key)),
                        ErrorReason::kChunkNotStored);
    }
    const std::map<ChunkKey, ChunkInfo>& lines = lines_[commit.bucket];
    for (const ChunkInfo& old : commit.chunks) {
      if (checks_remainders && IsRemoval(old.key) && lines.contains(old.key) &&
          !lines.contains(added.key) && IsRemainderOf(added.key, RemovedBy(old.key))) {
        return WithReason(FailedPrecondition("chunk {} has changed", ToString(RemovedBy(old.key))),
                          ErrorReason::kRivalDeletion);
      }
    }
    return OkStatus();
  }

  Status Apply(const Commit& commit) {
    if (!buckets.contains(commit.bucket)) return NotFound("no bucket '{}'", commit.bucket);
    RETURN_IF_ERROR(Validate(commit));
    for (const ChunkInfo& line : commit.chunks) {
      if (!IsRemoval(line.key)) RETURN_IF_ERROR(Check(commit, line));
    }
    ++commits;
    for (const ChunkInfo& line : commit.chunks) {
      lines_[commit.bucket].emplace(line.key, line);
      if (IsRemoval(line.key)) values_[commit.bucket][RemovedBy(line.key)].clear();
    }
    return OkStatus();
  }

 protected:
  std::map<std::string, std::map<ChunkKey, Bytes>> values_;  // empty: removed
  std::map<std::string, std::map<ChunkKey, ChunkInfo>> lines_;
};

}  // namespace carillon
