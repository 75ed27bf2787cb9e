#include "server/shell/store_threads.h"

#include <algorithm>
#include <chrono>

#include "base/process/log.h"
#include "base/time/clock.h"

namespace carillon {

StoreThreads::StoreThreads(Store* store, const Options& options)
    : store_(store), options_(options), commit_(store) {
  for (std::size_t i = 0; i < options_.read_threads; ++i) {
    threads_.emplace_back([this] { ReadLoop(); });
  }
  for (std::size_t disk = 0; disk < store_->disks(); ++disk) {
    threads_.emplace_back([this, disk] { ExpiryLoop(disk); });
    if (options_.scrub_bytes_per_second == 0) continue;
    threads_.emplace_back([this, disk] { ScrubLoop(disk); });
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

void StoreThreads::Read(std::function<void()> work) {
  {
    const std::lock_guard lock(mutex_);
    if (!stopping_) {
      work_.push_back(std::move(work));
      work = nullptr;
    }
  }
  if (work) {
    work();
  } else {
    wake_.notify_one();
  }
}

void StoreThreads::ReadLoop() {
  std::unique_lock lock(mutex_);
  while (true) {
    wake_.wait(lock, [this] { return !work_.empty() || stopping_; });
    if (work_.empty()) return;
    const std::function<void()> work = std::move(work_.front());
    work_.pop_front();
    lock.unlock();
    work();
    lock.lock();
  }
}

bool StoreThreads::Rest(Duration time) {
  std::unique_lock lock(mutex_);
  return !wake_upkeep_.wait_for(lock, time, [this] { return stopping_; });
}

// Once some sizes are outdated, all partitions are tallied without a pause, so that the next plan
// finds them. That takes a twentieth of the time at most.
void StoreThreads::ExpiryLoop(std::size_t disk) {
  constexpr int kStepsOfTally = 64;
  constexpr int kRestsPerTally = 20;
  constexpr Duration kLeastRest = std::chrono::seconds(10);
  const auto expire = [&] {
    while (store_->Expire(disk) && Rest(Duration::zero())) {
    }
    return Rest(Duration::zero());
  };
  Instant tally_at;
  while (Rest(std::chrono::seconds(1)) && expire()) {
    const Instant began = SystemClock().Now();
    if (began < tally_at) continue;
    const bool is_outdated = store_->TallyHours(disk);
    for (int step = 1; is_outdated && step < kStepsOfTally && expire(); ++step) {
      (void)store_->TallyHours(disk);
    }
    const Instant ended = SystemClock().Now();
    tally_at = ended + std::max<Duration>(kLeastRest, (ended - began) * kRestsPerTally);
  }
}

// A little each second, so that writes meet no long burst of reads. A small store is read only
// every ten seconds: each call would read all of it.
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
  wake_.notify_all();
  wake_upkeep_.notify_all();
  const std::lock_guard joining(join_mutex_);
  for (std::thread& thread : threads_) {
    if (thread.joinable()) thread.join();
  }
  commit_.Stop();
}

}  // namespace carillon
