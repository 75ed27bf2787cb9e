#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "storage/index.h"
#include "storage/store.h"

// Decides which segments a disk merges: those with many dead bytes, and those with old versions of
// followers' progress. Also finds the seals of writers that have gone. Times are seconds since
// 1970. Pure. Design: docs/design/0002-storage.md and 0029-merging-progress.md.
namespace carillon {

// The stream of segments that holds progress (IsProgressKey). TtlClass never returns it.
inline constexpr std::uint32_t kProgressClass = 32;

// Orders classes by lifetime. A record never lies in an earlier class than the one that it
// replaces, and a drop reaches the classes in this order. So half a drop brings no replaced record
// back.
constexpr bool IsEarlierClass(std::uint32_t a, std::uint32_t b) {
  return (a == 0 ? kProgressClass - 1 : a) < (b == 0 ? kProgressClass - 1 : b);
}

// Other nodes can pull a removal of progress until its segment is this old.
inline constexpr std::uint64_t kOfferRemovalsSeconds = std::uint64_t{12} * 3600;
// A segment is merged at this age. It is several times kOfferRemovalsSeconds, so that no replica
// still offers a removal when the first one forgets it.
inline constexpr std::uint64_t kMergeAfterSeconds = std::uint64_t{48} * 3600;

// The time by which the ages of segments count. It stands still while a node of the cluster is
// down, and then runs at double speed until it has reached the wall clock. One caller at a time.
class MergeClock {
 public:
  explicit MergeClock(std::uint64_t now_seconds) : time_(now_seconds), read_at_(now_seconds) {}

  // `is_node_down` counts until the next call.
  void Advance(std::uint64_t now_seconds, bool is_node_down);
  std::uint64_t TimeAt(std::uint64_t now_seconds) const;

 private:
  std::uint64_t time_;
  std::uint64_t read_at_;
  bool stands_still_ = false;
};

// What a survey has found in a segment.
struct SegmentWaste {
  SegmentSummary summary = {};   // at that time
  std::uint64_t dead_bytes = 0;  // that take disk space
  std::uint64_t hole_bytes = 0;
  bool has_dead_chunks = false;
};

// The disk space of a segment without its header.
std::uint64_t StoredBytes(const SegmentEntry& segment, const SegmentWaste& waste);

// Decides when a disk surveys its dead bytes: after a start, once a day, and when enough records
// have died. It waits a little for further deaths, so that a merge does not copy records that are
// about to be dropped. A survey without such deaths is routine, and goes slowly. One caller at a
// time.
class SurveySchedule {
 public:
  // A routine survey reads so many index entries at once, and the others at this rate, which takes
  // about a hundredth of a core.
  static constexpr std::uint64_t kUnpacedEntries = 1'000'000;
  static constexpr std::uint64_t kRoutineEntriesPerSecond = 10'000;

  // `died_bytes` counts since the last survey began; 0: too few to matter. `is_urgent`: the disk is
  // at its limit, so the wait for further deaths is shorter.
  bool IsDue(Instant now, std::uint64_t now_seconds, std::uint64_t died_bytes,
             bool is_urgent = false);
  // Asks for a routine survey before the day has passed.
  void Outdate() { began_seconds_ = 0; }
  // Whether IsDue is only waiting for its time.
  bool is_wanted() const { return wanted_since_.has_value(); }
  void Begin(Instant now, std::uint64_t now_seconds);
  // Whether the running survey, which has read `entries`, must pause. `died_bytes`: as for IsDue.
  bool MustPause(Instant now, std::uint64_t entries, std::uint64_t died_bytes) const;
  void End(Instant now);

 private:
  std::optional<Instant> wanted_since_;
  std::uint64_t died_bytes_ = 0;
  Instant changed_at_;  // of died_bytes_
  Instant began_at_;
  std::uint64_t began_seconds_ = 0;
  Instant rests_until_;
};

// A disk at its limit would copy all its segments after each small deletion. So once merges have
// copied its stored bytes twice within this period, a segment must be 8 % dead.
inline constexpr Duration kCopyPeriod = std::chrono::minutes(10);

struct MergeRules {
  std::uint64_t now_seconds = 0;
  bool knows_time = true;        // false: no progress is forgotten
  std::uint64_t merge_time = 0;  // of the MergeClock
  // The estimated bytes of progress in each segment of ttl class 0, where earlier releases put it.
  std::map<SegmentId, std::uint64_t> old_progress = {};
  std::map<SegmentId, SegmentWaste> waste = {};
  std::uint64_t min_dead_bytes = 0;      // fewer are not worth a merge
  std::uint64_t free_bytes = 0;          // of the disk
  std::uint64_t room_percent = 100;      // RoomPercent of the disk
  std::uint64_t recent_copies = 0;       // bytes that merges have written in this kCopyPeriod
  std::set<SegmentId> postponed = {};    // their merge has failed recently
  std::set<SegmentId> with_losses = {};  // they stay, because they are the only record of a loss
  std::set<SegmentId> repaired = {};     // they have damaged bytes that nothing needs any more
};

struct MergePlan {
  std::optional<SegmentEntry> merge = {};  // sealed; with has_drops, the oldest of its class
  bool forgets_progress = false;       // that merge leaves out replaced progress and its removals
  std::optional<SegmentId> seal = {};  // an open segment that is to be merged
};

// Chooses the next segment to merge. `segments` are ordered by id. When it finds none, at most 30 %
// of the stored bytes are dead, beside progress and the segments that expire within a day. As
// `room_percent` falls to 0, these limits fall to 2 % and five minutes.
MergePlan PlanMerge(const std::vector<SegmentEntry>& segments, const MergeRules& rules);

// Returns the seals of the writers that have been silent for a week, except those of a writer that
// has the greatest seal of a bucket and dc: that seal says which seconds are complete.
std::vector<WriterSeal> ObsoleteSeals(const std::vector<WriterSeal>& seals,
                                      std::uint64_t now_seconds);

}  // namespace carillon
