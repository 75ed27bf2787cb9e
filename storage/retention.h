#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "storage/file_system.h"
#include "storage/index.h"

// Which segments have outlived their time. Pure.
namespace carillon {

struct RetentionRules {
  std::uint64_t expiry_grace_seconds = 300;
  double watermark_free = 0;  // 0: none
  bool knows_time = true;     // false: nothing counts as expired
  // Segments whose surviving records could not be written again.
  std::set<SegmentId> unsaved = {};
  // Segments whose live records would all be written again, so that dropping them frees little.
  std::set<SegmentId> eventless = {};
};

// Whether all of a segment's data have expired.
bool HasExpired(const SegmentSummary& summary, std::uint64_t now_seconds);

// Whether the removal of a segment has begun, so that the index may lack its entries.
inline bool IsDoomed(const SegmentEntry& segment) {
  return segment.sealed && !segment.summary.forever && segment.summary.max_expire_at == 0;
}

// Whether the index has no entry of a segment, so that its file may be gone.
inline bool IsEmptied(const SegmentEntry& segment) {
  return segment.sealed && segment.summary.records == 0;
}

enum class DropReason { kExpired, kSpace, kMerge };

struct SegmentDrop {
  SegmentId id;
  DropReason reason = DropReason::kExpired;
};

// Sealed segments all of whose records expired more than the grace ago; and, while the disk has
// less free than the watermark, the sealed segments with the oldest data first, as many as it takes
// to be above it again. In the order in which they are to be dropped. A segment with partition
// drops stays until it is the oldest of its class. An unsaved segment frees space only if it is
// dropped for the watermark; else it comes last, for another attempt. The progress of followers is
// never dropped for the watermark.
// Neither is an eventless segment, unless a segment with chunks and drops waits for it.
std::vector<SegmentDrop> PlanRetention(const std::vector<SegmentEntry>& segments,
                                       std::uint64_t now_seconds, const DiskSpace& space,
                                       const RetentionRules& rules);

// False if PlanRetention would drop nothing. `first` is of the sealed segment that expires first.
bool IsRetentionDue(const std::optional<SegmentSummary>& first, std::uint64_t now_seconds,
                    const DiskSpace& space, const RetentionRules& rules);

// The bytes of a share of the disk, which is between 0 and 1.
std::uint64_t ShareOf(const DiskSpace& space, double share);

// How far a disk is from having only `limit_bytes` free: 0 at that limit, and 100 from a margin
// above it on. The margin is as large as the limit, but at most 5 % of the disk.
std::uint64_t RoomPercent(const DiskSpace& space, std::uint64_t limit_bytes);

// Whether the disk is about to refuse new data, which it does below the share `min_free`.
bool IsNearlyFull(const DiskSpace& space, double min_free);

}  // namespace carillon
