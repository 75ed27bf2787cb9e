#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "storage/index.h"
#include "storage/segment_scanner.h"

// Finds the index entries that may point into a segment, so that they can be removed with it.
namespace carillon {

struct SegmentKey {
  struct Chunk {
    ChunkKey key;
  };
  struct Line {  // of a manifest
    ChunkKey key;
  };
  struct WriterMark {  // the seal that a commit carries; its index entry points to no segment
    Epoch second;
    std::string dc;
    Seal seal;
    std::uint64_t expire_at = 0;
  };
  PartitionId partition;
  std::string bucket;
  std::variant<Chunk, Line, ClaimId, WriterMark> name;
  bool begins_record = true;  // false: it belongs to the same record as the previous key
};
using SegmentKeys = std::vector<SegmentKey>;

// Reads a segment file, and returns the index keys of its records: chunks, commits, and claims (the
// event ids used for deduplication). It skips the contents of chunks.
// Threads: one caller at a time.
class SegmentKeyScanner {
 public:
  // `reader` must outlive this object. `with_seals`: it also returns each WriterMark.
  SegmentKeyScanner(const SegmentReader* reader, std::uint32_t partition_bits,
                    bool with_seals = false);

  // Reads further records of the segment until it has at least `least` index keys or reaches the
  // end, and returns those keys. Empty: the segment has no more.
  SegmentKeys Next(std::size_t least);
  // Call it after the last Next: whether the scanner has read all `records` records of the segment.
  // If not, damage or a read error may hide keys.
  bool HasRead(std::uint64_t records) const { return !damaged_ && records_ >= records; }

 private:
  Status AddKeys(const ScanItem& item, SegmentKeys* keys) const;

  SegmentScanner scanner_;
  std::uint32_t partition_bits_;
  bool with_seals_;
  std::uint64_t records_ = 0;
  bool damaged_ = false;
  bool ended_ = false;
};

// Searches `index` for the keys of `partition` that point into `segment`. Use it when the segment
// file itself cannot be read. Cost: a scan of the partition.
StatusOr<SegmentKeys> FindKeysOf(SegmentId segment, const Index& index, PartitionId partition);

// Removes and returns the last `least` keys of `keys`, or all if there are fewer. It takes more if
// necessary to keep the keys of one segment record together.
SegmentKeys TakeKeys(SegmentKeys* keys, std::size_t least);

// Removes the index entries of `keys` that still point into `segment`. With the removal of a
// progress document's version, it also removes the manifest entry of that version.
Status RemoveFromIndex(const SegmentKeys& keys, SegmentId segment, IndexUpdate* update);

}  // namespace carillon
