#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/model/chunk_key.h"
#include "base/model/listings.h"
#include "base/status.h"

namespace carillon {

// The chunk type under which a follower stores its checkpoint, the list of hours that it has
// finished. The chunks are in a system bucket, not in the bucket that is followed.
inline constexpr char kCheckpointType[] = "checkpoint";

// The hours that a follower has finished, each with the hour's token at that time. A token is a
// digest that changes with every commit to the hour. A node that takes the follower over lists only
// the hours whose tokens differ.
//
// It is stored as one document a day, so that a write does not grow with the bucket. The documents
// lie in consecutive seconds at the start of 1970, so that one short list finds them all.
// Pure. One caller at a time. Format: docs/FORMATS.md.
class Checkpoint {
 public:
  struct Entry {
    std::uint64_t token = 0;  // the lower half of the hour's token
    std::uint64_t note = 0;   // defined by the follower
  };

  // Convert between a day and the second under which its document is stored. Days count from 1970.
  static constexpr Epoch EpochOfDay(std::uint64_t day) { return Epoch(day + 1); }
  static constexpr std::uint64_t DayOf(const ChunkKey& document) {
    return document.epoch.value() - 1;
  }
  // A checkpoint is stored as one document a day, each under its own second (EpochOfDay). Returns
  // the seconds under which the days that `range` overlaps are stored.
  static EpochRange DocumentsOf(const EpochRange& range);

  // The follower ignores changes before this second, because version 0.2 kept no record of what it
  // had delivered that long ago. nullopt: no document was read.
  std::optional<std::uint64_t> floor;
  std::map<std::uint64_t, Entry> hours;

  // The epoch at which the newest hour in `hours` ends; 0 if `hours` is empty.
  std::uint64_t end() const;
  // The hours of `tokens` whose token differs from the checkpoint's, or that the checkpoint lacks.
  EpochSet Differences(const HourTokens& tokens) const;

  // Encodes the checkpoint's hours of one day as a line of JSON.
  std::string EncodeDay(std::uint64_t day) const;
  // Adds a line that EncodeDay wrote. DATA_LOSS: the line is malformed; a part may have been added.
  Status AddDay(std::string_view line);
};

}  // namespace carillon
