#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/model/system_buckets.h"
#include "base/status.h"

// A consumer group has each chunk of a bucket once: its members share them as batches.
namespace carillon {

// kGroupsBucket has the definitions, in second 0, and what groups have had, window by window.
// Chunks there: their type; the subtype is the group's name.
inline constexpr char kGroupType[] = "group";
inline constexpr char kGroupRangeType[] = "range";
inline constexpr char kGroupWindowType[] = "window";

inline constexpr std::size_t kMaxGroups = 256;

struct Group {
  static constexpr std::uint64_t kNever = ~std::uint64_t{0} >> 1;

  std::string name;
  std::string bucket = "events";
  std::string types;                    // "web,api"; empty: all
  std::uint64_t generation = 0;         // another one has had nothing yet: how a group begins anew
  std::uint64_t since = 0;              // the first second; kNever: only ranges that are asked for
  std::uint64_t window = 60;            // seconds of which one record is kept
  std::uint64_t batch_bytes = 4 << 20;  // of chunks; a larger one comes alone
  // A window's batches become files: they come when the window is over and complete, a batch comes
  // again when chunks of it were removed, and once all are done a report of them comes.
  bool files = false;
  std::string purpose;  // for people: where its files go
  friend bool operator==(const Group&, const Group&) = default;

  // Of its windows' records.
  std::string RecordCell() const { return "g" + std::to_string(generation); }
  std::uint64_t WindowOf(std::uint64_t epoch) const { return epoch / window * window; }
};

// INVALID_ARGUMENT: a name, or a number that is out of bounds.
Status Validate(const Group& group);

// A line of JSON, and back. DATA_LOSS: no group.
std::string EncodeGroup(const Group& group);
StatusOr<Group> DecodeGroup(std::string_view line);

// Seconds that a group is to have, or to compare again with what is stored.
std::string EncodeGroupRange(const EpochRange& range);
StatusOr<EpochRange> DecodeGroupRange(std::string_view line);

}  // namespace carillon
