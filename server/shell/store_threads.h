#pragma once

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "base/process/fair_queue.h"
#include "storage/group_commit.h"
#include "storage/store.h"

namespace carillon {

// The threads that wait for disks so that nobody else has to: a few for reads, and for each disk
// one that writes (GroupCommit), one that removes expired segments, and one that scrubs.
// Live reads and bulk reads each have their own queue and threads.
//
// Threads: any. Callbacks run on these threads and must not block.
class StoreThreads {
 public:
  struct Options {
    std::size_t read_threads = 4;                     // for each class of work
    std::uint64_t scrub_bytes_per_second = 8u << 20;  // a disk; 0: no scrubbing
  };

  // `store` outlives it.
  StoreThreads(Store* store, const Options& options);
  ~StoreThreads();  // Stop

  // `done` is called exactly once, also when stopped (UNAVAILABLE).
  void Write(WriteRequest request, GroupCommit::Done done);
  // Runs `work` on a read thread of `kind`'s class. After Stop it runs at once, on the caller's.
  void Read(std::function<void()> work, WorkKind kind = WorkKind::kReads);

  // Runs `work` on the write thread of a disk, between two batches. False: stopped, not run.
  bool Exclusive(std::size_t disk, std::function<void()> work);

  DiskLoad disk_load() const { return commit_.load(); }

  const Store& store() const { return *store_; }
  Store* mutable_store() { return store_; }

  // Carries out what was submitted, then stops all threads. Not from one of them.
  void Stop();

 private:
  // Each has its own lock, so that a live read never waits for a bulk thread.
  struct ReadQueue {
    std::mutex mutex;
    std::condition_variable wake;
    FairQueue<std::function<void()>> work;
    bool is_closed = false;
  };

  void StartReaders(ReadQueue* queue, WorkKind kind, const char* name);
  void ReadLoop(ReadQueue* queue, const char* name);
  void ExpiryLoop(std::size_t disk);
  void ScrubLoop(std::size_t disk);
  // False: the threads are stopping.
  bool Rest(Duration time);

  Store* store_;
  const Options options_;
  GroupCommit commit_;
  ReadQueue live_reads_;
  ReadQueue bulk_reads_;
  std::mutex mutex_;
  std::condition_variable wake_upkeep_;
  bool stopping_ = false;
  std::mutex join_mutex_;  // two may Stop at once, a thread is joined by one
  std::vector<std::thread> threads_;
};

}  // namespace carillon
