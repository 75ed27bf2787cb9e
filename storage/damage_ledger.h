#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/checked_mutex.h"
#include "storage/ended_damage.h"
#include "storage/index.h"
#include "storage/merge_plan.h"
#include "storage/segment_table.h"
#include "storage/store.h"

namespace carillon {

// How the reason of a range ends that was synced, and that the file no longer has.
inline constexpr std::string_view kCutOff = "synced, and missing from the end of the file";

// Whether the index never had the records of a range, so that commits may be lost with it.
inline bool IsUnindexed(const QuarantineEntry& range) {
  return range.reason.starts_with(kNotIndexed);
}
// nullopt: the range is not known to hold just one chunk.
std::optional<Epoch> SecondOfChunk(const QuarantineEntry& range);
// The seconds in which the index may have entries that point into a segment.
EpochRange SecondsOfSegment(const SegmentEntry& segment);
// The loss of everything that was written before `now_seconds`.
Loss LossOfAll(std::uint64_t now_seconds, std::string what);

// Knows which ranges of a disk's segments are damaged, and which seconds may lack commits because
// of them or of missing segments. A range is *quarantined*, and is not served, until nothing in it
// is needed any more. Then it has *ended* (ended_damage.h).
//
// The index stores the ranges, and the ledger is their copy in memory. It never uses the disk: a
// function that takes an IndexUpdate adds its changes to that, and the caller applies them.
// Threads: any.
class DamageLedger {
 public:
  // Both outlive the ledger.
  DamageLedger(const SegmentTable* segments, const Clock* clock)
      : segments_(segments), clock_(clock) {}

  // Replaces the ranges by those of the index. It keeps those that Save has not seen yet.
  void Load(std::span<const QuarantineEntry> stored);
  // Adds a range that the index has already.
  void AddStored(const QuarantineEntry& range);
  // Readers may not change the index, so what these two find waits for Save.
  void Note(QuarantineEntry range);
  void NoteWhole(const RecordLocation& location);  // it can be read again, so it was not damaged
  void Save(IndexUpdate* update);

  void End(QuarantineEntry range, IndexUpdate* update);
  // Ends the damage of a record that was written again. A longer range may hold others, and stays.
  void EndOfRecord(const RecordLocation& replaced, IndexUpdate* update);
  void ForgetSegment(SegmentId segment, IndexUpdate* update);
  void ForgetDropped(const PartitionDrop& drop);

  // As Store::Losses. A loss gets its number and its seconds when a call first sees it.
  std::vector<Loss> Losses();
  // The quarantined ranges count as losses no longer. Returns the segments that were cut off.
  std::vector<SegmentId> AcceptLosses(IndexUpdate* update);

  std::size_t quarantined() const;
  bool IsQuarantined(const RecordLocation& location) const;
  bool HasEnded(SegmentId segment, std::uint64_t offset, std::uint64_t limit) const;
  // The reason, if that record is damaged and the index never had it. Cost: all ranges.
  std::optional<std::string> DamageOf(std::string_view record_key) const;
  std::vector<QuarantineEntry> RangesOf(SegmentId segment) const;
  // The first segment from `from` on that is missing or has a quarantined range.
  std::optional<SegmentId> NextDamaged(SegmentId from) const;
  // The seconds in which entries of a partition may be damaged.
  std::vector<EpochRange> DamagedSeconds(PartitionId partition, std::uint32_t partition_bits) const;
  // Sets `with_losses` and `repaired`.
  void FillIn(MergeRules* rules) const;

 private:
  using Place = std::pair<SegmentId, std::uint64_t>;  // a segment, and an offset in it

  std::optional<Loss> LossIn(const QuarantineEntry& range) const;
  EpochRange SecondsOfCommits(const SegmentEntry& segment) const;

  const SegmentTable* const segments_;
  const Clock* const clock_;

  mutable CheckedMutex mutex_;  // no other lock is taken under it
  std::map<Place, QuarantineEntry> quarantine_ CARILLON_GUARDED_BY(mutex_);
  EndedDamage ended_ CARILLON_GUARDED_BY(mutex_);
  std::vector<QuarantineEntry> unsaved_ CARILLON_GUARDED_BY(mutex_);
  std::vector<Place> unsaved_whole_ CARILLON_GUARDED_BY(mutex_);
  std::map<Place, Loss> losses_ CARILLON_GUARDED_BY(mutex_);  // at offset 0: a missing segment
};

}  // namespace carillon
