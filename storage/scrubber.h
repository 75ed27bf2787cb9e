#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "storage/checked_mutex.h"
#include "storage/damage_ledger.h"
#include "storage/data_directory.h"
#include "storage/hole_puncher.h"
#include "storage/index_handle.h"
#include "storage/segment_scanner.h"
#include "storage/segment_table.h"
#include "storage/store.h"

namespace carillon {

// Reads the sealed segments of a disk in rounds, past the page cache. It tells the DamageLedger of
// damaged records, and the HolePuncher of deleted values that are still readable. A round that ends
// before StoreOptions::scrub_round_bytes are used up is followed by a rest, in which only newer
// segments are read.
//
// Threads: Scrub has one caller at a time, which holds no lock of the index. The other functions
// are for any thread, and never wait for the disk.
class Scrubber {
 public:
  // All of them outlive the Scrubber.
  struct Parts {
    const StoreOptions* options = nullptr;
    const DataDirectory* directory = nullptr;
    SegmentTable* segments = nullptr;
    const IndexHandle* index = nullptr;
    DamageLedger* damage = nullptr;
    HolePuncher* puncher = nullptr;
  };
  explicit Scrubber(const Parts& parts) : parts_(parts) {}

  // As Store::Scrub. `appended_bytes`: all that the disk has written since its start.
  Status Scrub(std::uint64_t bytes, std::uint64_t appended_bytes);
  // Only these segments are searched for deleted values. A new one ends the rest.
  void SetSegmentsWithDeadChunks(std::set<SegmentId> segments);

  // Continues from the position in the index. If that cannot be read, a new round begins.
  void Load(const Index& index);
  // Adds what has changed since Load or the last Save.
  void Save(IndexUpdate* update);
  // When the last round ended, in seconds since 1970. 0: none has.
  std::uint64_t scrubbed_at() const;

 private:
  struct Progress {
    ScrubPosition at = {};
    std::uint64_t scrubbed_at = 0;
  };

  ScrubPosition BeginStep(std::uint64_t bytes);
  void EndStep(const ScrubPosition& at, bool is_at_end);
  std::uint64_t Budget(std::uint64_t bytes, std::uint64_t written, const ScrubPosition& at) const;
  // True: `at` has passed the last sealed segment.
  StatusOr<bool> ReadFrom(ScrubPosition* at, std::uint64_t bytes);
  bool HasDeadChunks(SegmentId segment) const;
  void NoteDamageOf(const ScanItem& item, SegmentId segment);
  std::optional<Bytes> IndexKeyOf(const ScanItem& item) const;
  bool IsDead(const ScanItem& item, SegmentId segment) const;
  void EraseIfRemoved(const ScanItem& item, SegmentId segment);

  const Parts parts_;
  std::uint64_t appended_before_ = 0;  // of the last Scrub

  mutable CheckedMutex mutex_;  // no other lock is taken under it
  Progress progress_ CARILLON_GUARDED_BY(mutex_);
  Progress saved_ CARILLON_GUARDED_BY(mutex_);
  std::optional<ScrubPosition> resting_at_ CARILLON_GUARDED_BY(mutex_);  // set during a rest
  std::uint64_t round_left_ CARILLON_GUARDED_BY(mutex_) = 0;  // bytes; at 0 there is no rest
  std::set<SegmentId> with_dead_chunks_ CARILLON_GUARDED_BY(mutex_);
};

}  // namespace carillon
