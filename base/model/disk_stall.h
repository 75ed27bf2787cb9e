#pragma once

#include <chrono>
#include <string>

#include "base/time/clock.h"

namespace carillon {

// A disk on which calls wait unusually long. Plain data.
struct DiskStall {
  // From here on the disk is a problem, and a node leaves its work to healthy replicas.
  static constexpr Duration kSuspectAfter = std::chrono::seconds(5);
  // From here on the process is not ready, and requests fail even if nobody else can serve them.
  static constexpr Duration kGiveUpAfter = std::chrono::seconds(15);

  std::string directory;
  std::string call = {};  // the one that has waited longest: "sync of segments/7.seg"
  Duration waited{};      // by that call; 0: none waits now
  bool is_slow = false;   // calls have lately taken a second or more, again and again
};

}  // namespace carillon
