#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace carillon {

// Why a disk refuses new data.
enum class DiskShortage : std::uint8_t {
  kNone,
  kBytes,   // too few are free
  kInodes,  // the file system can create no file
  kQuota,   // the file system refuses writes although it reports free bytes and inodes
};

// What takes the space of a data directory, by the last survey of its index. Plain data.
struct DiskUse {
  struct OfBucket {
    std::uint64_t bytes = 0;         // of its live records
    std::uint64_t hidden_bytes = 0;  // of those, the ones that a shorter ttl hides
  };

  DiskShortage shortage = DiskShortage::kNone;
  std::string refusal = {};                      // the cause, for people; empty with kNone
  std::uint64_t stored_bytes = 0;                // of the segments, now
  std::uint64_t dead_bytes = 0;                  // of those
  bool is_merging = false;                       // a survey or a merge is due or under way
  std::map<std::string, OfBucket> buckets = {};  // empty unless the disk is short of space
};

}  // namespace carillon
