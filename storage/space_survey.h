#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "storage/index.h"
#include "storage/merge_plan.h"
#include "storage/segment_table.h"

namespace carillon {

// Estimates the dead bytes of each segment by one pass over the index, a partition at a time.
// Writes may go on beside it. The result only chooses segments: a merge looks up each record again.
// Threads: one caller at a time.
class SpaceSurvey {
 public:
  // Records that have expired by `expired_to`, in seconds since 1970, count as dead.
  static StatusOr<SpaceSurvey> Begin(const Index& index, std::uint64_t expired_to,
                                     std::uint64_t now_seconds);

  bool is_done() const { return partitions_.empty(); }
  std::uint64_t entries_read() const { return entries_read_; }
  // Scans the next partition. Requires: !is_done(). After an error the survey is void.
  Status Step(const Index& index, const TtlChanges& changes);
  // The segments that have dead bytes or dead chunks. Without `frees_holes`, holes count as dead
  // bytes. Requires: is_done().
  std::map<SegmentId, SegmentWaste> Finish(SegmentTable* segments, bool frees_holes) const;
  // The bytes of the live chunks that it has seen, by bucket.
  const std::map<std::string, DiskUse::OfBucket>& buckets() const { return buckets_; }

 private:
  struct Tally {
    SegmentEntry segment;  // when the survey began
    std::uint64_t chunks = 0;
    std::uint64_t value_bytes = 0;     // of the chunks
    std::uint64_t bytes = 0;           // of their records, of manifest entries, and of claims
    std::uint64_t entries = 0;         // manifest entries and claims, which share records
    std::uint64_t seconds = 0;         // of the manifest entries; each needs a record
    std::uint64_t max_head_bytes = 0;  // of a shared record, without its entries

    bool HasDeadChunks() const { return value_bytes < segment.summary.value_bytes; }
    std::uint64_t LiveBytes() const;
  };

  // Called once for each entry. Null: the record has expired, or its segment is newer than the
  // survey.
  Tally* TallyOf(SegmentId segment, std::uint64_t expire_at);

  std::uint64_t expired_to_ = 0;
  std::uint64_t now_seconds_ = 0;
  std::uint64_t entries_read_ = 0;
  std::map<std::string, DiskUse::OfBucket> buckets_;
  std::vector<PartitionId> partitions_;  // still to scan
  std::map<SegmentId, Tally> tallies_;
};

}  // namespace carillon
