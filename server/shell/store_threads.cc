#include "server/shell/store_threads.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <memory>

#include "base/process/log.h"
#include "base/time/clock.h"

namespace carillon {
namespace {

struct ExpiryStep {
  bool has_more = false;
  Duration rest = {};
};

// Runs on a bulk thread. With its rest, a merge takes at most a third of the disk's time.
ExpiryStep RunMergeStep(StoreThreads* threads, Store* store, std::size_t disk) {
  const auto task = std::make_shared<std::packaged_task<ExpiryStep()>>([store, disk] {
    constexpr Duration kMaxRest = std::chrono::seconds(5);  // the process may have been suspended
    const Instant began = SystemClock().Now();
    const bool has_more = store->Expire(disk);
    return ExpiryStep{.has_more = has_more,
                      .rest = std::min<Duration>(2 * (SystemClock().Now() - began), kMaxRest)};
  });
  std::future<ExpiryStep> step = task->get_future();
  threads->Read([task] { (*task)(); }, WorkKind::kRepair);
  return step.get();
}

}  // namespace

StoreThreads::StoreThreads(Store* store, const Options& options)
    : store_(store), options_(options), commit_(store) {
  StartReaders(&live_reads_, WorkKind::kReads, "live-read");
  StartReaders(&bulk_reads_, WorkKind::kHistory, "bulk-read");
  for (std::size_t disk = 0; disk < store_->disks(); ++disk) {
    threads_.push_back(
        StartThread(WorkKind::kUpkeep, "expiry", [this, disk] { ExpiryLoop(disk); }));
    if (options_.scrub_bytes_per_second == 0) continue;
    threads_.push_back(StartThread(WorkKind::kScrub, "scrub", [this, disk] { ScrubLoop(disk); }));
  }
}

StoreThreads::~StoreThreads() {
  Stop();
}

void StoreThreads::Write(WriteRequest request, GroupCommit::Done done) {
  commit_.Submit(std::move(request), std::move(done));
}

bool StoreThreads::Exclusive(std::size_t disk, std::function<void()> work) {
  return commit_.Run(disk, std::move(work));
}

void StoreThreads::Read(std::function<void()> work, WorkKind kind) {
  ReadQueue& queue = IsBulk(kind) ? bulk_reads_ : live_reads_;
  std::unique_lock lock(queue.mutex);
  if (queue.is_closed) {
    lock.unlock();
    return work();
  }
  queue.work.Push(kind, std::move(work));
  lock.unlock();
  queue.wake.notify_one();
}

void StoreThreads::StartReaders(ReadQueue* queue, WorkKind kind, const char* name) {
  for (std::size_t i = 0; i < options_.read_threads; ++i) {
    threads_.push_back(StartThread(kind, name, [this, queue, name] { ReadLoop(queue, name); }));
  }
}

void StoreThreads::ReadLoop(ReadQueue* queue, const char* name) {
  std::unique_lock lock(queue->mutex);
  while (true) {
    queue->wake.wait(lock, [queue] { return !queue->work.empty() || queue->is_closed; });
    if (queue->work.empty()) return;
    auto [kind, work] = queue->work.Pop();
    lock.unlock();
    ClassifyThread(kind, name);
    const Instant began = SystemClock().Now();
    work();
    work = nullptr;  // frees its captures without the lock
    const Duration took = SystemClock().Now() - began;
    lock.lock();
    queue->work.Charge(kind, took);
  }
}

bool StoreThreads::Rest(Duration time) {
  std::unique_lock lock(mutex_);
  return !wake_upkeep_.wait_for(lock, time, [this] { return stopping_; });
}

// Once some sizes are outdated, all partitions are tallied without a pause, so that the next plan
// finds them.
void StoreThreads::ExpiryLoop(std::size_t disk) {
  constexpr int kStepsOfTally = 64;
  constexpr Duration kLeastRest = std::chrono::seconds(10);
  const auto expire = [&] {
    ExpiryStep step;
    do {
      step = store_->IsMerging(disk) ? RunMergeStep(this, store_, disk)
                                     : ExpiryStep{.has_more = store_->Expire(disk)};
    } while (step.has_more && Rest(step.rest));
    return Rest(Duration::zero());
  };
  Instant tally_at;
  while (Rest(std::chrono::seconds(1)) && expire()) {
    if (SystemClock().Now() < tally_at) continue;
    const SurveyTimer timer;
    const bool is_outdated = store_->TallyHours(disk);
    for (int step = 1; is_outdated && step < kStepsOfTally && expire(); ++step) {
      (void)store_->TallyHours(disk);
    }
    tally_at = SystemClock().Now() + timer.Rest(kLeastRest);
  }
}

// A little each second, so that writes meet no long burst of reads. A small store needs a call
// only every ten seconds.
void StoreThreads::ScrubLoop(std::size_t disk) {
  constexpr std::uint64_t kSmallStoreSeconds = 10;
  const std::uint64_t rate = options_.scrub_bytes_per_second;
  std::uint64_t seconds = kSmallStoreSeconds;
  while (Rest(std::chrono::seconds(seconds))) {
    if (const Status status = store_->Scrub(disk, rate * seconds); !status.ok()) {
      LogWarning("scrub of disk {}: {}", disk, ToString(status));
    }
    seconds = store_->stats().segment_bytes < rate * kSmallStoreSeconds ? kSmallStoreSeconds : 1;
  }
}

void StoreThreads::Stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  for (ReadQueue* queue : {&live_reads_, &bulk_reads_}) {
    const std::lock_guard lock(queue->mutex);
    queue->is_closed = true;
    queue->wake.notify_all();
  }
  wake_upkeep_.notify_all();
  const std::lock_guard joining(join_mutex_);
  for (std::thread& thread : threads_) {
    if (thread.joinable()) thread.join();
  }
  commit_.Stop();
}

}  // namespace carillon
