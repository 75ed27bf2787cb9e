#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <span>
#include <vector>

#include "storage/checked_mutex.h"
#include "storage/data_directory.h"
#include "storage/segment_table.h"
#include "storage/store.h"

namespace carillon {

// Erases the values of dead chunks in a disk's segments, by punching holes into the files. The
// heads of the records stay, so a scan still steps from record to record. A failure is logged: that
// space returns with its segment, and the Scrubber finds deleted bytes again.
//
// A record must be dead on the disk before it is given here. Threads: any. Callers hold the mutex
// of the IndexHandle, because reopening a disk may cut a segment and use its offsets again.
class HolePuncher {
 public:
  // All of them outlive the HolePuncher.
  struct Parts {
    const StoreOptions* options = nullptr;
    const DataDirectory* directory = nullptr;
    SegmentTable* segments = nullptr;
  };
  explicit HolePuncher(const Parts& parts) : parts_(parts) {}

  // Punches for at most about 50 ms, because writes may be waiting, and queues the rest.
  void Punch(std::vector<RecordLocation> chunks);
  void Queue(std::span<const RecordLocation> chunks);
  // Punches the first queued chunks. False: there were none.
  bool PunchQueued();
  void ForgetQueued();

  // These need no lock of the index.
  std::size_t queued() const;
  bool has_failed() const { return has_failed_; }  // at its last hole
  std::uint64_t punched_bytes() const { return punched_bytes_; }

 private:
  const Parts parts_;
  mutable CheckedMutex mutex_;  // no other lock is taken under it
  std::deque<RecordLocation> queued_ CARILLON_GUARDED_BY(mutex_);
  std::atomic<bool> has_failed_{false};
  std::atomic<std::uint64_t> punched_bytes_{0};
};

}  // namespace carillon
