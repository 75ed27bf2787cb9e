#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/model/system_buckets.h"
#include "base/status.h"

// A consumer group gets each chunk of a bucket once. Its consumers share the chunks as batches.
namespace carillon {

// kGroupsBucket has the definitions, in second 0, and the groups' progress, window by window.
// These are the types of its chunks; the subtype is the group's name.
inline constexpr char kGroupType[] = "group";
inline constexpr char kGroupRangeType[] = "range";
inline constexpr char kGroupWindowType[] = "window";

inline constexpr std::size_t kMaxGroups = 256;

struct Group {
  static constexpr std::uint64_t kNever = ~std::uint64_t{0} >> 1;

  std::string name;
  std::string bucket = "events";
  std::string types;                    // "web,api"; empty: all
  std::uint64_t generation = 0;         // a new generation starts without progress
  std::uint64_t since = 0;              // the first second; kNever: only ranges that are asked for
  std::uint64_t window = 60;            // the seconds that one progress record covers
  std::uint64_t batch_bytes = 4 << 20;  // of chunks; a larger one comes alone
  // Whether the group is an export, whose consumers write each batch as a file. The batches of a
  // time window are delivered when the window is over and complete, and again if their chunks are
  // removed. When all batches of the window are done, one consumer is asked to write its manifest
  // file.
  bool files = false;
  std::string purpose;  // for display: the destination of its files
  friend bool operator==(const Group&, const Group&) = default;

  // The cell of the group's progress records.
  std::string RecordCell() const { return "g" + std::to_string(generation); }
  std::uint64_t WindowOf(std::uint64_t epoch) const { return epoch / window * window; }
};

// INVALID_ARGUMENT: an invalid name, or a number that is out of bounds.
Status Validate(const Group& group);

// Encodes a group as a line of JSON, and decodes it. DATA_LOSS: the line is malformed.
std::string EncodeGroup(const Group& group);
StatusOr<Group> DecodeGroup(std::string_view line);

// Encodes and decodes a time range that a user has requested for a group. The group delivers the
// range's seconds or, if it has done so already, checks them again for changes in the bucket.
std::string EncodeGroupRange(const EpochRange& range);
StatusOr<EpochRange> DecodeGroupRange(std::string_view line);

}  // namespace carillon
