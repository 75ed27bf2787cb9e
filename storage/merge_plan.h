#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "storage/index.h"
#include "storage/store.h"

// Decides when a disk frees records that never expire but have been replaced: old versions of
// followers' progress, and the seals of writers that have gone. Times are seconds since 1970. Pure.
// Design: docs/design/0029-merging-progress.md.
namespace carillon {

// The stream of segments that holds progress (IsProgressKey). TtlClass never returns it.
inline constexpr std::uint32_t kProgressClass = 32;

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

struct MergeRules {
  std::uint64_t now_seconds = 0;
  std::uint64_t merge_time = 0;  // of the MergeClock
  // The estimated bytes of progress in each segment of ttl class 0, where earlier releases put it.
  std::map<SegmentId, std::uint64_t> old_progress = {};
};

struct MergePlan {
  std::optional<SegmentEntry> merge;  // sealed, and the oldest of its class
  bool seals_class_0 = false;         // the open segment of class 0 is to be merged
};

// Chooses the next segment to merge. `segments` are ordered by id.
MergePlan PlanMerge(const std::vector<SegmentEntry>& segments, const MergeRules& rules);

// Returns the seals of the writers that have been silent for a week, except those of a writer that
// has the greatest seal of a bucket and dc: that seal says which seconds are complete.
std::vector<WriterSeal> ObsoleteSeals(const std::vector<WriterSeal>& seals,
                                      std::uint64_t now_seconds);

}  // namespace carillon
