#pragma once

#include <bitset>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "base/model/disk_stall.h"
#include "base/process/mailbox_thread.h"

namespace carillon {

// Shows a system call on a file to the DiskWatchdog for as long as this object lives.
// MachineFileSystem and the index do so for their calls. Cost: two uncontended locks.
class WatchedCall {
 public:
  // `verb` is "read", "sync", and so on. Both strings outlive the object.
  WatchedCall(const char* verb, std::string_view path);
  ~WatchedCall();
  WatchedCall(const WatchedCall&) = delete;
  WatchedCall& operator=(const WatchedCall&) = delete;

 private:
  friend class DiskWatchdog;

  const char* const verb_;
  const std::string_view path_;
  const int thread_;
  int samples_ = 0;  // that have found it waiting
  WatchedCall* next_ = nullptr;
};

// Finds the calls that hang on the disks of a node or a collector. It never touches those disks.
//
// It counts samples instead of reading a clock, and skips threads that wait only for a processor.
// So neither a suspended machine nor saturated cores look like a hanging disk.
//
// Threads: stalls() from any; the rest one caller at a time.
class DiskWatchdog {
 public:
  static constexpr Duration kSampleEvery = std::chrono::seconds(1);

  // Watches the calls on all paths under `directories`, which have no other watchdog.
  explicit DiskWatchdog(const std::vector<std::string>& directories);

  // Starts a thread that calls Sample. It passes the result to `report` while a call waits, and
  // once more afterwards. `report` must not wait for the disks.
  void Start(std::function<void(Duration)> report);
  void Stop() { thread_.Stop(); }

  // Looks at all running calls, and logs when a disk hangs or recovers. Returns the longest wait.
  Duration Sample();

  // The directories that are slow or have a waiting call, as of the last sample.
  std::vector<DiskStall> stalls() const;

 private:
  struct Watched {
    DiskStall stall;
    std::bitset<15> waits = {};  // whether each of the last samples found one; bit 0 is the newest
  };
  static DiskStall SampleCalls(const std::string& directory);

  mutable std::mutex mutex_;  // guards the changes of disks_
  std::vector<Watched> disks_;
  MailboxThread<> thread_;
};

}  // namespace carillon
