#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "storage/index.h"
#include "storage/segment_scanner.h"

// The entries of an index that may point into one segment, so that they can be removed.
namespace carillon {

struct SegmentKey {
  struct Chunk {
    ChunkKey key;
  };
  struct Line {  // of a manifest
    ChunkKey key;
  };
  PartitionId partition;
  std::string bucket;
  std::variant<Chunk, Line, ClaimId> name;
  bool begins_record = true;  // false: it belongs to the same record as the previous key
};
using SegmentKeys = std::vector<SegmentKey>;

// Reads the keys from the segment itself: the heads of chunks, commits, and claims.
// Threads: one caller at a time.
class SegmentKeyScanner {
 public:
  // `reader` outlives it.
  SegmentKeyScanner(const SegmentReader* reader, std::uint32_t partition_bits);

  // The keys of the next records, until there are at least `least`. Empty: the segment has no more.
  SegmentKeys Next(std::size_t least);
  // Call it after the last Next: whether the scanner has read all `records` records of the segment.
  // If not, damage or a read error may hide keys.
  bool HasRead(std::uint64_t records) const { return !damaged_ && records_ >= records; }

 private:
  Status AddKeys(const ScanItem& item, SegmentKeys* keys) const;

  SegmentScanner scanner_;
  std::uint32_t partition_bits_;
  std::uint64_t records_ = 0;
  bool damaged_ = false;
  bool ended_ = false;
};

// The keys of one partition that point into `segment`, for a segment that cannot be read.
// Cost: a scan of the partition.
StatusOr<SegmentKeys> FindKeysOf(SegmentId segment, const Index& index, PartitionId partition);

// Takes whole records from the end of `keys`, until it has `least` keys or all of them.
SegmentKeys TakeKeys(SegmentKeys* keys, std::size_t least);

// Removes the index entries of `keys` that still point into `segment`.
Status RemoveFromIndex(const SegmentKeys& keys, SegmentId segment, IndexUpdate* update);

}  // namespace carillon
