#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>
#include <utility>

#include "base/status.h"
#include "base/time/clock.h"
#include "storage/file_system.h"

namespace carillon {

// Whether the spool can be written. A load balancer sends nothing to a collector that is not ready,
// so an error must end without a successful write, too. Threads: any.
class WriteErrors {
 public:
  static constexpr Duration kRemembered = std::chrono::seconds(15);
  static constexpr std::uint64_t kMinFreeBytes = std::uint64_t{4} << 20;

  // `files` outlives this.
  WriteErrors(FileSystem* files, std::string directory)
      : files_(files), directory_(std::move(directory)) {}

  // A write to the spool has ended.
  void Add(const Status& status, Instant now) {
    if (status.ok() && !has_error_.load(std::memory_order_relaxed)) return;
    const std::lock_guard lock(mutex_);
    has_error_ = !status.ok();
    error_ = status;
    failed_at_ = now;
  }

  // The error of the last write, for kRemembered. A lack of space counts for as long as the disk
  // has less than kMinFreeBytes.
  Status Current(Instant now) const {
    std::unique_lock lock(mutex_);
    Status error = error_;
    if (error.ok() || now - failed_at_ < kRemembered) return error;
    lock.unlock();
    if (error.code() != StatusCode::kResourceExhausted) return OkStatus();
    const StatusOr<DiskSpace> space = files_->Space(directory_);
    return space.ok() && space->free_bytes < kMinFreeBytes ? error : OkStatus();
  }

 private:
  FileSystem* const files_;
  const std::string directory_;
  std::atomic<bool> has_error_{false};
  mutable std::mutex mutex_;  // guards what follows
  Status error_;
  Instant failed_at_;
};

}  // namespace carillon
