#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "storage/checked_shared_mutex.h"
#include "storage/data_directory.h"
#include "storage/index.h"
#include "storage/store.h"

namespace carillon {

// Which index of a disk, and which keys. Work that was begun for another version is void.
struct IndexVersion {
  std::uint64_t generation = 0;
  std::uint32_t partition_bits = 0;
  friend bool operator==(const IndexVersion&, const IndexVersion&) = default;
};

// Owns the index of one disk, and replaces it: after a failure, when it is damaged, and when the
// ring gets more partitions. The index is derived from the segments, so damage is repaired by
// building it again.
//
// Threads: any. A user of the index holds mutex() shared. A replacement waits for those users, so
// the functions that take the mutex must not be called under it.
class IndexHandle {
 public:
  // The pointers outlive the handle. The functions run while nobody else holds mutex().
  struct Parts {
    const StoreOptions* options = nullptr;
    const DataDirectory* directory = nullptr;
    std::function<void()> close_log;                // between closing and opening the index
    std::function<Status()> replay_log;             // DATA_LOSS: the index must be built again
    std::function<void(const Status&)> on_failure;  // the index stays closed
  };
  explicit IndexHandle(Parts parts);

  // Opens the index and replays the log, as after a crash. It closes them first if they are open.
  Status Open();
  // Builds the index again from all segments, unless another caller has replaced `generation`.
  Status Rebuild(std::uint64_t generation);
  // Gives the entries the keys of 2^bits partitions. After a failure, the index stays closed until
  // a repeat succeeds. `has_failed`: it takes no writes before it is opened again.
  Status SetPartitionBits(std::uint32_t bits, bool has_failed);

  // Returns read(index). If that is DATA_LOSS, it rebuilds the index and calls `read` once more.
  template <typename Reader>
  auto Read(Reader read) -> decltype(read(std::declval<const Index&>()));
  // Never waits. nullopt: there is no such chunk, or the answer needs the disk or the mutex.
  std::optional<ChunkEntry> FindChunkAtOnce(const ChunkRef& ref) const;
  // Runs `work` under the mutex, unless the index has another version.
  void WhileAt(const IndexVersion& version, const std::function<void()>& work) const;

  CheckedSharedMutex* mutex() const CARILLON_LOCK_ATTRIBUTE(lock_returned(mutex_)) {
    return &mutex_;
  }
  // OK: the index is open, and covers the log. Else why not.
  const Status& status() const CARILLON_REQUIRES_SHARED(mutex_) { return health_; }
  IndexVersion version() const CARILLON_REQUIRES_SHARED(mutex_) {
    return {.generation = generation_, .partition_bits = partition_bits_};
  }
  // May be null unless status() is OK, or Parts::replay_log is running.
  Index* get() const CARILLON_REQUIRES_SHARED(mutex_) { return index_.get(); }
  Index* operator->() const CARILLON_REQUIRES_SHARED(mutex_) { return index_.get(); }

  // These never wait. Their results stay true only under the mutex.
  std::uint32_t partition_bits() const { return partition_bits_; }
  PartitionId PartitionOf(std::uint16_t position) const {
    return PartitionAt(position, partition_bits_);
  }
  Bytes KeyAt(std::uint16_t position, std::string_view bucket, const ChunkKey& key) const {
    return ChunkIndexKey(PartitionOf(position), bucket, key);
  }
  Bytes KeyOf(const ChunkRef& ref) const {
    return KeyAt(ChunkPosition(ref.bucket, ref.key), ref.bucket, ref.key);
  }
  bool is_open() const { return is_open_; }
  // SetPartitionBits has begun, and has not succeeded yet.
  bool is_renumbering() const { return is_renumbering_; }
  std::uint64_t rebuilds() const { return rebuilds_; }

 private:
  Status Replace(bool rebuilds) CARILLON_LOCK_ATTRIBUTE(requires_capability(mutex_));
  Status OpenFiles() CARILLON_LOCK_ATTRIBUTE(requires_capability(mutex_));

  const Parts parts_;
  mutable CheckedSharedMutex mutex_;
  std::unique_ptr<Index> index_ CARILLON_GUARDED_BY(mutex_);
  std::uint64_t generation_ CARILLON_GUARDED_BY(mutex_) = 0;
  Status health_ CARILLON_GUARDED_BY(mutex_) = Unavailable("the disk is not open yet");
  // Only the exclusive holder of mutex_ changes these.
  std::atomic<std::uint32_t> partition_bits_;
  std::atomic<bool> is_open_{false};
  std::atomic<bool> is_renumbering_{false};
  std::atomic<std::uint64_t> rebuilds_{0};
};

template <typename Reader>
auto IndexHandle::Read(Reader read) -> decltype(read(std::declval<const Index&>())) {
  std::uint64_t generation = 0;
  {
    const SharedLock lock(&mutex_);
    RETURN_IF_ERROR(health_);
    generation = generation_;
    auto result = read(std::as_const(*index_));
    if (result.status().code() != StatusCode::kDataLoss) return result;
  }
  RETURN_IF_ERROR(Rebuild(generation));
  const SharedLock lock(&mutex_);
  RETURN_IF_ERROR(health_);
  return read(std::as_const(*index_));
}

}  // namespace carillon
