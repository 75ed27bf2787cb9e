#pragma once

#include <cstdint>
#include <vector>

#include "base/model/epoch_set.h"

namespace carillon {

// The recent seconds in which the cluster could not hear writers, as far as this node knows. All
// other seconds are *listening time*, and only those count as a writer's silence.
//
// A node adds the seconds in which it was down, suspended, or without a majority. It erases those
// in which another node listened. What remains after a list is the outage of the whole cluster.
//
// Pure. One caller at a time. Times are seconds since 1970. Memory: a range for each outage.
class Outages {
 public:
  void Add(const EpochRange& seconds) { seconds_.Add(seconds); }
  // Takes a range of another node's Listened.
  void HearListened(const EpochRange& seconds) { seconds_.Erase(seconds); }
  // Forgets the outages after `now`, and those that lie `kept_seconds` of listening time before it.
  void Trim(std::uint64_t now, std::uint64_t kept_seconds);

  // The listening time before `now`, oldest first.
  std::vector<EpochRange> Listened(std::uint64_t now) const;
  // The earliest time from which the cluster has listened for at most `seconds` until `now`.
  std::uint64_t Before(std::uint64_t now, std::uint64_t seconds) const;

 private:
  EpochSet seconds_;
};

}  // namespace carillon
