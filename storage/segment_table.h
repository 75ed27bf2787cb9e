#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <shared_mutex>
#include <string>
#include <vector>

#include "storage/index.h"
#include "storage/segment_reader.h"

namespace carillon {

// The segments of a disk and their readers. A file is opened when it is asked for, and of more than
// `max_open` those used longest ago are closed; a reader stays good for as long as it is held. A
// file that cannot be opened now is neither missing nor damaged: the next call tries again.
// Threads: any.
class SegmentTable {
 public:
  using Opener = std::function<StatusOr<std::shared_ptr<SegmentReader>>(SegmentId)>;

  // Closes no file, and opens none.
  SegmentTable() = default;
  SegmentTable(Opener opener, std::size_t max_open)
      : opener_(std::move(opener)), max_open_(max_open) {}

  void Add(const SegmentEntry& entry, std::shared_ptr<SegmentReader> reader);
  // The index knows it, and its file is gone or no segment.
  void AddMissing(const SegmentEntry& entry);
  // Its file is there and cannot be opened now; `reason` is for people.
  void AddUnopened(const SegmentEntry& entry, std::string reason);
  // Replaces what is known of a segment. Requires: it is there.
  void Update(const SegmentEntry& entry);
  // Sets the bytes of an unsealed segment in totals(), unless that would make a write wait.
  void NoteWritten(SegmentId id, std::uint64_t bytes);
  void Remove(SegmentId id);
  void Clear();

  // NOT_FOUND: unknown, or removed.
  // DATA_LOSS: missing.
  // UNAVAILABLE: it cannot be opened now.
  StatusOr<std::shared_ptr<SegmentReader>> Open(SegmentId id);
  // The reader if the file is open; nullptr says nothing more.
  std::shared_ptr<SegmentReader> Reader(SegmentId id) const;
  // Known and not missing, open or not.
  bool IsHere(SegmentId id) const;
  bool IsMissing(SegmentId id) const;
  // Also of a missing one; nullopt: unknown segment.
  std::optional<SegmentEntry> Find(SegmentId id) const;
  std::optional<std::uint32_t> TtlClassOf(SegmentId id) const;
  // The classes of all, missing ones too.
  std::set<std::uint32_t> TtlClasses() const;
  // By id; without the missing ones.
  std::vector<SegmentEntry> Entries() const;
  std::vector<SegmentEntry> Missing() const;
  // The next four serve the work of each second, which must not walk all of Entries().
  std::vector<SegmentEntry> EntriesOf(std::uint32_t ttl_class) const;
  // The first sealed segment whose id is at least `from`.
  std::optional<SegmentId> NextSealed(SegmentId from) const;
  // The bytes of the sealed segments from `from` on. It stops counting at `enough`.
  std::uint64_t SealedBytesFrom(SegmentId from, std::uint64_t enough) const;
  // The summary of the sealed segment that expires first; nullopt: none expires.
  std::optional<SegmentSummary> FirstToExpire() const;
  // Of Entries(), at a cost that does not grow with them.
  struct Totals {
    std::uint64_t segments = 0;
    std::uint64_t sealed_bytes = 0;
    std::map<SegmentId, std::uint64_t> unsealed;  // with their bytes, as last known
  };
  Totals totals() const;
  std::size_t missing() const { return missing_.load(std::memory_order_relaxed); }
  // Of the first segment that could not be opened when it was last tried; empty: there is none.
  std::string Unopened() const;
  // Tries those again.
  void OpenUnopened();
  // Checks the next `count` segments, going round, and marks the sealed ones without a file as
  // missing. True: there was one. One caller at a time.
  bool FindDeleted(std::size_t count, const std::function<bool(SegmentId)>& has_file);

 private:
  struct Slot {
    SegmentEntry entry;
    std::shared_ptr<SegmentReader> reader;  // nullptr: not open
    bool missing = false;
    std::string failure;                         // why it could not be opened the last time
    mutable std::atomic<std::uint64_t> used{0};  // greater: later
  };
  // A slot changes only between Uncount and Count. Put returns it uncounted.
  void Count(const Slot& slot);
  void Uncount(const Slot& slot);
  Slot& Put(const SegmentEntry& entry);
  void CloseOldest();

  const Opener opener_;
  const std::size_t max_open_ = ~std::size_t{0};
  mutable std::shared_mutex mutex_;
  std::map<SegmentId, Slot> slots_;
  std::set<SegmentId> open_;
  std::set<SegmentId> unopened_;  // those with a failure
  std::set<std::pair<std::uint32_t, SegmentId>> by_class_;
  std::set<std::pair<std::uint64_t, SegmentId>> by_expiry_;  // the sealed ones that expire
  SegmentId checked_ = {};                                   // the last one of FindDeleted
  Totals totals_;
  std::atomic<std::size_t> missing_{0};
  mutable std::atomic<std::uint64_t> uses_{0};
};

}  // namespace carillon
