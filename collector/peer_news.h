#pragma once

#include <vector>

#include "base/time/clock.h"

namespace carillon {

// What the log says of peers that are sent to: that one takes nothing, when that begins and once a
// minute while it lasts, and that it is over. However many calls fail, that is one line.
//
// Pure. One caller at a time.
class PeerNews {
 public:
  enum class Line { kNone, kFails, kWorksAgain };
  static constexpr Duration kBetween = std::chrono::minutes(1);

  explicit PeerNews(std::size_t peers) : told_(peers) {}

  // The line for an answer of `peer`, or for none from it.
  Line Handle(std::size_t peer, bool failed, Instant now);

 private:
  std::vector<Instant> told_;  // of each peer: the last line that it fails; the zero: it works
};

}  // namespace carillon
