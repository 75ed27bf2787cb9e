#include <atomic>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <thread>

#include "base/checksum.h"
#include "storage/group_commit.h"
#include "tools/bench/benches.h"
#include "tools/bench/stopped_store.h"
#include "tools/carillon/child_node.h"

namespace carillon {
namespace {

constexpr std::size_t kValueBytes = 100'000;
constexpr std::uint64_t kAllocateBytes = std::uint64_t{64} << 20;
constexpr std::size_t kBatchBytes = std::size_t{4} << 20;

// The calibration: what waits is written to a preallocated file in one piece and synced, by one
// thread: what GroupCommit does, without records, checks, or an index.
class PlainFile {
 public:
  explicit PlainFile(std::unique_ptr<WritableFile> file)
      : file_(std::move(file)), thread_([this] { Loop(); }) {}
  ~PlainFile() {
    {
      const std::lock_guard lock(mutex_);
      stopping_ = true;
    }
    wake_.notify_one();
    thread_.join();
  }

  void Submit(ByteSpan value, OperationDone done) {
    {
      const std::lock_guard lock(mutex_);
      queue_.emplace_back(value, std::move(done));
    }
    wake_.notify_one();
  }

 private:
  using Waiting = std::pair<ByteSpan, OperationDone>;

  std::vector<Waiting> Take() {
    std::unique_lock lock(mutex_);
    wake_.wait(lock, [this] { return !queue_.empty() || stopping_; });
    std::vector<Waiting> batch;
    std::size_t bytes = 0;
    while (!queue_.empty() && bytes < kBatchBytes) {
      bytes += queue_.front().first.size();
      batch.push_back(std::move(queue_.front()));
      queue_.pop_front();
    }
    return batch;
  }

  void Loop() {
    while (true) {
      std::vector<Waiting> batch = Take();
      if (batch.empty()) return;
      const Status status = WriteBatch(batch);
      for (Waiting& waiting : batch) waiting.second({status});
    }
  }

  Status WriteBatch(const std::vector<Waiting>& batch) {
    std::vector<ByteSpan> pieces;
    std::uint64_t bytes = 0;
    for (const Waiting& waiting : batch) {
      pieces.push_back(waiting.first);
      bytes += waiting.first.size();
    }
    if (size_ + bytes > allocated_) {
      allocated_ = size_ + bytes + kAllocateBytes;
      RETURN_IF_ERROR(file_->Allocate(allocated_));
    }
    RETURN_IF_ERROR(file_->WriteAt(size_, pieces));
    size_ += bytes;
    return file_->Sync();
  }

  const std::unique_ptr<WritableFile> file_;
  std::uint64_t size_ = 0;
  std::uint64_t allocated_ = 0;
  std::mutex mutex_;
  std::condition_variable wake_;
  std::deque<Waiting> queue_;
  bool stopping_ = false;
  std::thread thread_;
};

WriteRequest PutOf(std::uint64_t i, const SharedBytes& value, std::uint32_t crc) {
  const ChunkKey key{.epoch = Epoch(1'700'000'000 + i / 100),
                     .dc = "1",
                     .cell = "c",
                     .type = "BENCH",
                     .subtype = "",
                     .number = i};
  return ChunkWriteOf("events", key, value, crc, /*ttl_seconds=*/0, SyncMode::kAlways);
}

// Both in turn, a slice each: a disk that is quick for a second and slow for the next one is so for
// both.
Status MeasureInTurn(const std::string& directory, double seconds, Measurement* plain,
                     Measurement* log) {
  constexpr int kSlices = 10;
  const SharedBytes value{Bytes(RandomBytes(kValueBytes, 4))};
  const std::uint32_t crc = Crc32c(value.view());
  ASSIGN_OR_RETURN(auto file, MachineFileSystem()->Create(directory + "/plain"));
  PlainFile calibration(std::move(file));
  ASSIGN_OR_RETURN(const StoppedStore store, StoppedStore::Open(directory + "/log"));
  GroupCommit commit(store.store.get());
  std::atomic<std::uint64_t> next{0};
  for (int slice = 0; slice < kSlices; ++slice) {
    RETURN_IF_ERROR(plain->Run(seconds / kSlices, {}, [&](std::uint64_t, OperationDone done) {
      calibration.Submit(value.view(), std::move(done));
    }));
    RETURN_IF_ERROR(log->Run(seconds / kSlices, {}, [&](std::uint64_t, OperationDone done) {
      commit.Submit(
          PutOf(next++, value, crc),
          [done = std::move(done)](const WriteOutcome& outcome) { done({outcome.status}); });
    }));
  }
  commit.Stop();
  return store->Close();
}

}  // namespace

StatusOr<Measurement> MeasurePlainFile(const BenchOptions& options, std::size_t value_bytes,
                                       std::uint64_t writers) {
  ASSIGN_OR_RETURN(const auto directory, TemporaryDirectory::Make(options.directory));
  ASSIGN_OR_RETURN(auto file, MachineFileSystem()->Create(directory->path() + "/plain"));
  PlainFile plain(std::move(file));
  const std::string value = RandomBytes(value_bytes, 3);
  Measurement result{.value_bytes = value_bytes, .outstanding = writers};
  RETURN_IF_ERROR(result.Run(options.seconds, {}, [&](std::uint64_t, OperationDone done) {
    plain.Submit(value, std::move(done));
  }));
  return result;
}

Status RunLogBench(const BenchOptions& options, const Report& report) {
  for (const std::uint64_t writers : {1, 16, 64}) {
    ASSIGN_OR_RETURN(const auto directory, TemporaryDirectory::Make(options.directory));
    Measurement plain{
        .name = "plain file + fdatasync", .value_bytes = kValueBytes, .outstanding = writers};
    Measurement log{
        .name = "log append + group commit", .value_bytes = kValueBytes, .outstanding = writers};
    RETURN_IF_ERROR(MeasureInTurn(directory->path(), options.seconds, &plain, &log));
    log.baseline_mb_per_second = plain.mb_per_second();
    report(plain);
    report(log);
  }
  return OkStatus();
}

}  // namespace carillon
